//! Breadth-first search of a system's states, with stateright.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;

use stateright::{Checker, Model, Property};

/// A state of servers and network.
pub trait System: Clone + Send + Sync + 'static {
    type Action: Copy + Debug + PartialEq + Send + Sync;

    /// What can happen next within the bounds.
    fn actions(&self) -> Vec<Self::Action>;

    /// An error names the property that is violated.
    fn apply(&mut self, action: Self::Action) -> Result<(), &'static str>;

    /// States with the same description are explored once.
    fn describe(&self) -> String;
}

/// Whether to search within the bounds of the release gate, which takes minutes.
pub fn is_full_scope() -> bool {
    std::env::var_os("OXKEEPER_MODEL_FULL").is_some()
}

pub fn require(holds: bool, property: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(property) }
}

/// The outcome of several searches.
#[derive(Default)]
pub struct Summary {
    states: usize,
    violations: usize,
}

impl Summary {
    /// Explores all states that follow `start`, and prints a shortest trace for each violated property.
    pub fn explore(&mut self, name: &str, start: impl System) {
        let checker = Search { start, violations: Mutex::default() }.checker().spawn_bfs().join();
        println!("{name}: {} states", checker.unique_state_count());
        self.states += checker.unique_state_count();
        for violation in checker.model().violations.lock().unwrap().values() {
            println!("{violation}");
            self.violations += 1;
        }
    }

    pub fn finish(self, model: &str) {
        println!("{model} model: {} states", self.states);
        assert_eq!(self.violations, 0, "properties are violated; the traces are above");
    }
}

/// Plays a trace and prints each state. Panics if a property is violated.
pub fn replay<S: System>(mut system: S, trace: &[S::Action]) -> S {
    for action in trace {
        let result = system.apply(*action);
        println!("{action:?}\n{}", system.describe());
        assert_eq!(result, Ok(()), "after {action:?}");
    }
    system
}

struct Search<S> {
    start: S,
    /// Stateright keeps the last counterexample of a property, but the first is the shortest.
    violations: Mutex<BTreeMap<&'static str, String>>,
}

#[derive(Clone)]
struct State<S: System> {
    system: S,
    trace: Vec<S::Action>,
}

impl<S: System> Hash for State<S> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.system.describe().hash(hasher);
    }
}

impl<S: System> PartialEq for State<S> {
    fn eq(&self, other: &Self) -> bool {
        self.system.describe() == other.system.describe()
    }
}

impl<S: System> Model for Search<S> {
    type State = State<S>;
    type Action = S::Action;

    fn init_states(&self) -> Vec<State<S>> {
        vec![State { system: self.start.clone(), trace: Vec::new() }]
    }

    fn actions(&self, state: &State<S>, actions: &mut Vec<S::Action>) {
        actions.extend(state.system.actions());
    }

    fn next_state(&self, state: &State<S>, action: S::Action) -> Option<State<S>> {
        let mut next = state.clone();
        next.trace.push(action);
        let result = catch_unwind(AssertUnwindSafe(|| next.system.apply(action)));
        let Err(property) = result.unwrap_or(Err("no assertion fails")) else { return Some(next) };
        self.violations.lock().unwrap().entry(property).or_insert_with(|| {
            format!("violated: {property}\n{:?}\n{}\n", next.trace, next.system.describe())
        });
        None
    }

    /// Properties are checked on each transition, also on one to a known state. Stateright searches
    /// only while it has a property without a counterexample.
    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("the search goes on", |_, _| true)]
    }
}
