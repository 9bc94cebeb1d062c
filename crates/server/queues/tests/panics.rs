use std::thread;

use queues::Combiner;

#[test]
fn a_panic_during_a_turn_stops_the_owner_thread() {
    let combiner = Combiner::<u8, ()>::default();
    combiner.open(());
    thread::scope(|scope| {
        let owner = scope.spawn(|| drop(combiner.wait_for_turn()));
        let producer = scope.spawn(|| {
            let _turn = combiner.try_turn().unwrap();
            panic!("the worker failed");
        });
        assert!(producer.join().is_err());
        assert!(owner.join().is_err());
    });
    assert!(combiner.try_turn().is_none());
}
