//! The calls of Flight, as `tonic` requires them. Each begins by identifying its caller.
//!
//! A call's future is boxed by a function outside of the trait. For the reason, see
//! `docs/internals/decisions/020-build-times.md`.

use std::{pin::Pin, sync::Arc};

use arrow_flight::{
    Action, ActionType, Criteria, Empty, FlightData, FlightDescriptor, FlightInfo, HandshakeRequest,
    HandshakeResponse, PollInfo, PutResult, SchemaResult, Ticket, flight_service_server::FlightService,
};
use futures::stream;
use tonic::{Request, Response, Status, Streaming};

use super::{Caller, Flight, Stream, action, handshake, info, metadata, put, rows, wire_schema};

/// The future of a response.
type Reply<'a, T> = Pin<Box<dyn Future<Output = Result<Response<T>, Status>> + Send + 'a>>;

impl Flight {
    fn flights(self, request: Request<Criteria>) -> Reply<'static, Stream<FlightInfo>> {
        Box::pin(async move {
            let caller = Caller::of(&request, &self.sessions)?;
            let session = self.session_to_list(&caller);
            let node = Arc::clone(&self.node);
            let flights = self.run(async move { metadata::flights(&node, &session).await }).await?;
            Ok(caller.answer(Box::pin(stream::iter(flights.into_iter().map(Ok))) as Stream<_>))
        })
    }

    fn info(self, request: Request<FlightDescriptor>) -> Reply<'static, FlightInfo> {
        Box::pin(async move {
            let caller = Caller::of(&request, &self.sessions)?;
            let info = info::execute(&self, &caller, request.into_inner()).await?;
            Ok(caller.answer(info))
        })
    }

    fn poll(self, request: Request<FlightDescriptor>) -> Reply<'static, PollInfo> {
        Box::pin(async move {
            let caller = Caller::of(&request, &self.sessions)?;
            let info = info::execute(&self, &caller, request.into_inner()).await?;
            // Without a descriptor, the client does not poll again: all endpoints are in this response.
            let poll = PollInfo { info: Some(info), progress: Some(1.0), ..PollInfo::default() };
            Ok(caller.answer(poll))
        })
    }

    fn schema(self, request: Request<FlightDescriptor>) -> Reply<'static, SchemaResult> {
        Box::pin(async move {
            let caller = Caller::of(&request, &self.sessions)?;
            let schema = info::schema(&self, &caller, request.into_inner()).await?;
            Ok(caller.answer(SchemaResult { schema: wire_schema::to_bytes(&schema)? }))
        })
    }

    fn get(self, request: Request<Ticket>) -> Reply<'static, Stream<FlightData>> {
        Box::pin(async move {
            let caller = Caller::of(&request, &self.sessions)?;
            rows::get(&self, &caller, request.into_inner()).await
        })
    }

    fn put(self, request: Request<Streaming<FlightData>>) -> Reply<'static, Stream<PutResult>> {
        Box::pin(async move {
            let caller = Caller::of(&request, &self.sessions)?;
            Ok(caller.answer(put::put(&self, &caller, request.into_inner()).await?))
        })
    }

    fn act(self, request: Request<Action>) -> Reply<'static, Stream<arrow_flight::Result>> {
        Box::pin(async move {
            let caller = Caller::of(&request, &self.sessions)?;
            action::act(&self, caller, request.into_inner()).await
        })
    }
}

/// Returns a response that is known already, as a future.
fn ready<T: Send + 'static>(answer: Result<Response<T>, Status>) -> Reply<'static, T> {
    Box::pin(std::future::ready(answer))
}

/// Hides the type of [`Flight`] from the trait's methods.
pub(super) struct Service(pub(super) Box<dyn Fn() -> Flight + Send + Sync>);

impl FlightService for Service {
    type HandshakeStream = Stream<HandshakeResponse>;
    type ListFlightsStream = Stream<FlightInfo>;
    type DoGetStream = Stream<FlightData>;
    type DoPutStream = Stream<PutResult>;
    type DoActionStream = Stream<arrow_flight::Result>;
    type ListActionsStream = Stream<ActionType>;
    type DoExchangeStream = Stream<FlightData>;

    fn handshake<'a, 'b>(
        &'a self,
        request: Request<Streaming<HandshakeRequest>>,
    ) -> Reply<'b, Self::HandshakeStream>
    where
        'a: 'b,
        Self: 'b,
    {
        Box::pin(handshake::answer(request))
    }

    fn list_flights<'a, 'b>(&'a self, request: Request<Criteria>) -> Reply<'b, Self::ListFlightsStream>
    where
        'a: 'b,
        Self: 'b,
    {
        self.0().flights(request)
    }

    fn get_flight_info<'a, 'b>(&'a self, request: Request<FlightDescriptor>) -> Reply<'b, FlightInfo>
    where
        'a: 'b,
        Self: 'b,
    {
        self.0().info(request)
    }

    fn poll_flight_info<'a, 'b>(&'a self, request: Request<FlightDescriptor>) -> Reply<'b, PollInfo>
    where
        'a: 'b,
        Self: 'b,
    {
        self.0().poll(request)
    }

    fn get_schema<'a, 'b>(&'a self, request: Request<FlightDescriptor>) -> Reply<'b, SchemaResult>
    where
        'a: 'b,
        Self: 'b,
    {
        self.0().schema(request)
    }

    fn do_get<'a, 'b>(&'a self, request: Request<Ticket>) -> Reply<'b, Self::DoGetStream>
    where
        'a: 'b,
        Self: 'b,
    {
        self.0().get(request)
    }

    fn do_put<'a, 'b>(&'a self, request: Request<Streaming<FlightData>>) -> Reply<'b, Self::DoPutStream>
    where
        'a: 'b,
        Self: 'b,
    {
        self.0().put(request)
    }

    fn do_action<'a, 'b>(&'a self, request: Request<Action>) -> Reply<'b, Self::DoActionStream>
    where
        'a: 'b,
        Self: 'b,
    {
        self.0().act(request)
    }

    fn list_actions<'a, 'b>(&'a self, _: Request<Empty>) -> Reply<'b, Self::ListActionsStream>
    where
        'a: 'b,
        Self: 'b,
    {
        ready(Ok(Response::new(Box::pin(stream::iter(action::list().map(Ok))))))
    }

    fn do_exchange<'a, 'b>(&'a self, _: Request<Streaming<FlightData>>) -> Reply<'b, Self::DoExchangeStream>
    where
        'a: 'b,
        Self: 'b,
    {
        ready(Err(Status::unimplemented("DoExchange is not supported: use DoGet and DoPut")))
    }
}
