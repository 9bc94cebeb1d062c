import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

/** Produces to a topic with three replicas, and creates topics. The argument is the bootstrap servers. */
public final class KafkaLoad extends Load {
    private static final String TOPIC = "records";
    private static final int PARTITIONS = 6;

    private final Map<String, Object> settings;
    private final Admin admin;
    private final KafkaProducer<Integer, Integer> producer;

    private KafkaLoad(String brokers) throws Exception {
        settings = Map.of("bootstrap.servers", brokers, "default.api.timeout.ms", 240_000);
        admin = Admin.create(settings);
        create(new NewTopic(TOPIC, PARTITIONS, (short) 3).configs(Map.of("min.insync.replicas", "2")));
        producer = new KafkaProducer<>(settings, new IntegerSerializer(), new IntegerSerializer());
    }

    public static void main(String[] args) throws Exception {
        new KafkaLoad(args[0]).run();
    }

    private void create(NewTopic topic) throws Exception {
        try {
            admin.createTopics(List.of(topic)).all().get();
        } catch (ExecutionException failure) {
            // The client has repeated a request whose reply was lost.
            if (!(failure.getCause() instanceof TopicExistsException)) {
                throw failure;
            }
        }
    }

    @Override
    void write(int first) throws Exception {
        List<Future<?>> sent = new ArrayList<>();
        for (int number = first; number < first + BATCH; number++) {
            sent.add(producer.send(new ProducerRecord<>(TOPIC, number % PARTITIONS, null, number)));
        }
        for (Future<?> record : sent) {
            record.get();
        }
    }

    @Override
    void change(int number) throws Exception {
        create(new NewTopic("topic-" + number, 1, (short) 2));
    }

    @Override
    void check(int records, int changes) throws Exception {
        BitSet seen = new BitSet();
        try (var consumer = new KafkaConsumer<>(settings, new IntegerDeserializer(), new IntegerDeserializer())) {
            for (int index = 0; index < PARTITIONS; index++) {
                TopicPartition partition = new TopicPartition(TOPIC, index);
                consumer.assign(List.of(partition));
                consumer.seekToBeginning(List.of(partition));
                long end = consumer.endOffsets(List.of(partition)).get(partition);
                while (consumer.position(partition) < end) {
                    for (ConsumerRecord<Integer, Integer> record : consumer.poll(Duration.ofSeconds(1))) {
                        expect(!seen.get(record.value()), "record " + record.value() + " is there twice");
                        seen.set(record.value());
                    }
                }
            }
        }
        expect(seen.nextClearBit(0) == records, "record " + seen.nextClearBit(0) + " of " + records + " is lost");
        Set<String> topics = admin.listTopics().names().get();
        for (int number = 0; number < changes; number++) {
            expect(topics.contains("topic-" + number), "topic-" + number + " is lost");
        }
    }
}
