//! The server in this process, through HTTP and Flight.

mod flight;
mod http;
