//! The rows of the page.

use super::setup::Setup::{self, Delay1, Delay10, One, Three, Tls};

pub struct Case {
    pub name: &'static str,
    /// For `oxkeeper bench`.
    pub options: &'static str,
    /// Where it runs, and the ratio to Java that is the target there.
    pub targets: &'static [(Setup, Option<f64>)],
    /// Whether its latency is measured against the offered load.
    pub has_curve: bool,
    /// About the mean bytes of a request and of a reply, and the replies in one operation.
    pub exchange: (usize, usize, u32),
    /// The share of the operations that write, and about the bytes that one logs.
    pub writes: Option<(f64, usize)>,
}

const EVERYWHERE: &[(Setup, Option<f64>)] =
    &[(One, Some(5.0)), (Three, Some(5.0)), (Tls, None), (Delay1, None), (Delay10, None)];
const REGISTRY: Case = Case {
    name: "registry",
    options: "--workload registry",
    targets: EVERYWHERE,
    has_curve: true,
    exchange: (90, 1200, 1),
    writes: Some((0.05, 220)),
};
const SET: Case = Case {
    name: "set",
    options: "--workload set",
    targets: &[(One, Some(7.0)), (Three, Some(7.0))],
    has_curve: false,
    exchange: (1080, 88, 1),
    writes: Some((1.0, 1130)),
};
const GET: Case = Case {
    name: "get",
    options: "--workload get",
    targets: &[(One, Some(15.0))],
    has_curve: false,
    exchange: (55, 1116, 1),
    writes: None,
};

pub const CASES: &[Case] = &[
    GET,
    Case {
        name: "list of 10",
        options: "--workload list --children 10",
        exchange: (55, 142, 1),
        ..GET
    },
    SET,
    Case {
        name: "create",
        options: "--workload create",
        targets: &[(One, Some(8.0)), (Three, Some(8.0))],
        ..SET
    },
    Case {
        name: "multi of 10",
        options: "--workload multi",
        targets: &[(One, Some(8.0)), (Three, Some(8.0))],
        has_curve: false,
        exchange: (1600, 800, 1),
        writes: Some((1.0, 1630)),
    },
    Case {
        name: "single set",
        options: "--workload set --connections 1 --depth 1",
        targets: &[
            (One, Some(2.0)),
            (Three, Some(1.8)),
            (Tls, None),
            (Delay1, None),
            (Delay10, None),
        ],
        ..SET
    },
    Case {
        name: "keeper",
        options: "--workload keeper",
        exchange: (220, 340, 1),
        writes: Some((0.55, 370)),
        ..REGISTRY
    },
    REGISTRY,
    Case {
        name: "large registry",
        // For a limit of 20,000 open files, of which Oxkeeper keeps 2,048 for itself.
        options: "--workload registry --connections 17500",
        targets: &[(One, Some(5.0))],
        ..REGISTRY
    },
    Case {
        name: "kafka",
        options: "--workload kafka",
        exchange: (180, 145, 1),
        writes: Some((0.5, 300)),
        ..REGISTRY
    },
    Case {
        name: "large-values",
        options: "--workload large-values",
        exchange: (70, 1_000_000, 51),
        writes: Some((1.0, 1_000_000)),
        ..REGISTRY
    },
    Case {
        name: "tree",
        options: "--workload tree --keys 300000",
        targets: &[(One, Some(5.0))],
        exchange: (120, 140, 1),
        writes: None,
        ..REGISTRY
    },
];
