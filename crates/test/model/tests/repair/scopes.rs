//! The searches. All bounds at once give too many states, so each search combines some of them.

use super::actions::Origin::{Session, Writes};
use super::actions::{Action, Bounds, Fault, World};
use super::ensemble::{OBSERVER, VOTERS};
use super::tree::Corruption::{Value, ValueAndDigest};
use crate::search::{Summary, is_full_scope, replay};

const FAULTS: [Fault; 11] = [
    Fault::Wipe,
    Fault::Unreadable,
    Fault::RollBack,
    Fault::Foreign(1),
    Fault::Foreign(5),
    Fault::Standalone,
    Fault::WipeAndStandalone,
    Fault::InMemory(Value),
    Fault::InMemory(ValueAndDigest),
    Fault::InSnapshot(Value),
    Fault::InSnapshot(ValueAndDigest),
];

const OUTSIDE_DATA: [Fault; 3] = [Fault::WipeAndStandalone, Fault::Foreign(1), Fault::Foreign(5)];

impl Summary {
    fn with_each(&mut self, faults: &[Fault], name: &str, world: &World, bounds: Bounds) {
        for fault in faults {
            let bounds = Bounds { fault: Some(*fault), ..bounds };
            self.explore(&format!("{name}, {fault:?}"), world.clone().within(bounds));
        }
    }

    fn first_starts(&mut self, bounds: Bounds) {
        for origins in [
            [Writes(0); 3],
            [Writes(1); 3],
            [Writes(2), Session, Session],
            [Writes(2), Writes(1), Writes(0)],
        ] {
            self.explore(
                &format!("first start, {origins:?}"),
                World::standalone(origins).within(bounds),
            );
        }
    }
}

#[test]
fn the_properties_hold_in_every_state() {
    let mut summary = Summary::default();
    if is_full_scope() {
        full_scope(&mut summary);
    } else {
        small_scope(&mut summary);
    }
    summary.finish("repair");
}

#[test]
#[should_panic(expected = "properties are violated")]
fn the_search_finds_the_loss_of_the_last_disk() {
    let wipes = [Action::CrashAll, Action::Inject(1, Fault::Wipe), Action::Inject(2, Fault::Wipe)];
    let world = replay(World::established(&VOTERS, None), &wipes);
    let mut summary = Summary::default();
    summary.with_each(&[Fault::Wipe], "last disk", &world, Bounds::default());
    summary.finish("last disk");
}

fn small_scope(summary: &mut Summary) {
    let voters = World::established(&VOTERS, None);
    let all = World::established(&[1, 2, 3, OBSERVER], None);
    let crash = Bounds { crashes: 1, writes: 1, ..Bounds::default() };
    let in_memory = [Fault::InMemory(Value), Fault::InMemory(ValueAndDigest)];
    let disconnect = Bounds { disconnects: 1, writes: 1, ..Bounds::default() };
    summary.first_starts(crash);
    summary.with_each(&OUTSIDE_DATA, "unused", &World::unused(), disconnect);
    summary.with_each(&FAULTS, "crash", &voters, crash);
    summary.with_each(&in_memory, "snapshot", &voters, Bounds { snapshots: 1, ..crash });
    summary.with_each(
        &FAULTS,
        "observer",
        &all,
        Bounds { reconfigurations: 1, ..Bounds::default() },
    );
}

fn full_scope(summary: &mut Summary) {
    let voters = World::established(&VOTERS, None);
    let all = World::established(&[1, 2, 3, OBSERVER], None);
    let java_follows = World::established(&VOTERS, Some(1));
    let java_leads = World::established(&VOTERS, Some(2));
    let crash = Bounds { crashes: 1, writes: 1, ..Bounds::default() };
    let snapshot = Bounds { snapshots: 1, writes: 1, ..Bounds::default() };
    summary.first_starts(Bounds { interrupts: 1, ..crash });
    summary.with_each(
        &OUTSIDE_DATA,
        "unused",
        &World::unused(),
        Bounds { disconnects: 1, ..crash },
    );
    let searches = [
        ("two writes", &voters, Bounds { crashes: 1, writes: 2, ..snapshot }),
        ("two crashes", &voters, Bounds { crashes: 2, ..crash }),
        ("interrupted start", &voters, Bounds { interrupts: 1, ..snapshot }),
        ("disconnect", &voters, Bounds { disconnects: 1, ..snapshot }),
        ("stale notification", &voters, Bounds { stale: 1, ..crash }),
        ("observer and snapshot", &all, Bounds { reconfigurations: 1, ..snapshot }),
        ("observer and crash", &all, Bounds { reconfigurations: 1, writes: 0, ..crash }),
        ("Java follows", &java_follows, Bounds { crashes: 1, ..snapshot }),
        ("Java leads", &java_leads, Bounds { crashes: 1, ..snapshot }),
    ];
    for (name, world, bounds) in searches {
        summary.with_each(&FAULTS, name, world, bounds);
    }
}
