import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.NamespaceDescriptor;
import org.apache.hadoop.hbase.NamespaceExistException;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Result;
import org.apache.hadoop.hbase.client.ResultScanner;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.util.Bytes;

/** Writes rows to a table of four regions, and creates namespaces. It reads hbase-site.xml from the class path. */
public final class HBaseLoad extends Load {
    private static final TableName TABLE = TableName.valueOf("records");
    private static final byte[] FAMILY = Bytes.toBytes("f");
    private static final int REGIONS = 4;

    private final Admin admin;
    private final Table table;

    private HBaseLoad() throws Exception {
        Connection connection = ConnectionFactory.createConnection(HBaseConfiguration.create());
        admin = connection.getAdmin();
        var family = ColumnFamilyDescriptorBuilder.of(FAMILY);
        byte[][] splits = {{1}, {2}, {3}};
        admin.createTable(TableDescriptorBuilder.newBuilder(TABLE).setColumnFamily(family).build(), splits);
        table = connection.getTable(TABLE);
    }

    public static void main(String[] args) throws Exception {
        new HBaseLoad().run();
    }

    @Override
    void write(int first) throws Exception {
        List<Put> puts = new ArrayList<>();
        for (int number = first; number < first + BATCH; number++) {
            byte[] row = Bytes.add(new byte[] {(byte) (number % REGIONS)}, Bytes.toBytes(number));
            puts.add(new Put(row).addColumn(FAMILY, FAMILY, Bytes.toBytes(number)));
        }
        table.put(puts);
    }

    @Override
    void change(int number) throws Exception {
        try {
            admin.createNamespace(NamespaceDescriptor.create("namespace" + number).build());
        } catch (NamespaceExistException repeated) {
            // The client has repeated a request whose reply was lost.
        }
    }

    @Override
    void check(int records, int changes) throws Exception {
        int rows = 0;
        try (ResultScanner scanner = table.getScanner(FAMILY)) {
            for (Result row : scanner) {
                int number = Bytes.toInt(row.getRow(), 1);
                expect(number < records && Bytes.toInt(row.value()) == number, "row " + number + " is wrong");
                rows++;
            }
        }
        expect(rows == records, (records - rows) + " of " + records + " rows are lost");
        Set<String> namespaces = Set.of(admin.listNamespaces());
        for (int number = 0; number < changes; number++) {
            expect(namespaces.contains("namespace" + number), "namespace" + number + " is lost");
        }
    }
}
