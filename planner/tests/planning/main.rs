//! Lowering, and the functions of GQL. One executable holds these tests, as each one links DataFusion.

mod columns;
mod functions;
mod lowering;
mod reads;
mod released;
mod wrong_calls;
