"""The ids of Flight SQL's transactions (TXN-3), with messages that no driver would send."""

import pyarrow as pa
import pytest
from adbc_driver_flightsql import dbapi
from node import PATIENCE_S, fetch
from pyarrow import flight

REFUSED = (pa.ArrowException, flight.FlightError)


def field(number, value):
    """Encodes a field of protobuf: a small number, or text or bytes."""
    if isinstance(value, int):
        return bytes([number << 3, value])
    value = value.encode() if isinstance(value, str) else value
    size = [len(value)] if len(value) < 128 else [len(value) & 127 | 128, len(value) >> 7]
    return bytes([number << 3 | 2, *size]) + value


def fields(message):
    """Returns the fields of a message that has only bytes."""
    while message:
        start, size = (2, message[1]) if message[1] < 128 else (3, message[1] & 127 | message[2] << 7)
        yield message[start : start + size]
        message = message[start + size :]


def packed(kind, body):
    return field(1, f"type.googleapis.com/arrow.flight.protocol.sql.{kind}") + field(2, body)


class Connection:
    def __init__(self, node, cookie="one"):
        self.client = flight.connect(f"grpc://{node.host}")
        headers = node.authorization() | {"x-genomdb-transactions": "on"}
        headers["cookie"] = f"arrow_flight_session_id={cookie}"
        headers = [(name.encode(), value.encode()) for name, value in headers.items()]
        self.options = flight.FlightCallOptions(PATIENCE_S, headers=headers)

    def action(self, name, body=b""):
        """Returns the first field of the result, if there is one."""
        action = flight.Action(name, packed(f"Action{name}Request", body))
        results = [result.body.to_pybytes() for result in self.client.do_action(action, self.options)]
        return next((next(fields(list(fields(result))[1])) for result in results), None)

    def begin(self):
        return self.action("BeginTransaction")

    def end(self, id, commits):
        self.action("EndTransaction", field(1, id) + field(2, 1 if commits else 2))

    def prepare(self, text, id=b""):
        return self.action("CreatePreparedStatement", field(1, text) + field(2, id))

    def get(self, kind, body):
        descriptor = flight.FlightDescriptor.for_command(packed(kind, body))
        (endpoint,) = self.client.get_flight_info(descriptor, self.options).endpoints
        rows = self.client.do_get(endpoint.ticket, self.options).read_all()
        return rows[0].to_pylist() if rows.num_columns else []

    def run(self, text, id=b""):
        return self.get("CommandStatementQuery", field(1, text) + field(2, id))

    def put(self, descriptor, number=None):
        batch = pa.record_batch({"n": [number or 0]})
        writer, results = self.client.do_put(descriptor, batch.schema, self.options)
        with writer:
            if number:
                writer.write(batch)
            writer.done_writing()
            results.read()

    def command(self, kind, body, number=None):
        self.put(flight.FlightDescriptor.for_command(packed(kind, body)), number)

    def insert(self, way, number, id=b""):
        text = f"INSERT INTO t VALUES ({number})"
        if way == "query":
            self.run(text, id)
        elif way == "update":
            self.command("CommandStatementUpdate", field(1, text) + field(2, id))
        elif way == "prepared":
            self.get("CommandPreparedStatementQuery", field(1, self.prepare(text, id)))
        else:
            appends = field(1, field(1, 2) + field(2, 2))
            self.command("CommandStatementIngest", appends + field(2, "t") + field(6, id), number)


@pytest.fixture(scope="module")
def node(start):
    return start()


@pytest.fixture
def connection(node, request):
    node.sql("CREATE OR REPLACE TABLE t (n BIGINT)")
    return Connection(node, request.node.name)


@pytest.mark.parametrize("way", ["query", "update", "prepared", "ingest"])
def test_only_statements_with_its_id_are_part_of_a_transaction(node, connection, way):
    first = connection.begin()
    connection.insert(way, 1, first)
    connection.insert(way, 2)
    assert (connection.run("FROM t", first), connection.run("FROM t")) == ([1], [2])
    connection.end(first, commits=False)
    second = connection.begin()
    for other, id in (connection, first), (connection, b"unknown"), (Connection(node, "other"), second):
        with pytest.raises(REFUSED, match="no such transaction"):
            other.insert(way, 3, id)
    connection.insert(way, 4, second)
    connection.end(second, commits=True)
    assert node.sql("FROM t ORDER BY n") == [(2,), (4,)]


def test_an_ended_id_ends_no_other_transaction(node, connection):
    first = connection.begin()
    prepared = connection.prepare("INSERT INTO t VALUES (1)", first)
    connection.command("CommandPreparedStatementUpdate", field(1, prepared))
    connection.end(first, commits=True)
    second = connection.begin()
    connection.insert("query", 2, second)
    for id in first, b"":
        for commits in True, False:
            with pytest.raises(REFUSED, match="no such transaction"):
                connection.end(id, commits)
    with pytest.raises(REFUSED, match="no such transaction"):
        connection.command("CommandPreparedStatementUpdate", field(1, prepared))
    connection.end(second, commits=False)
    assert node.sql("FROM t") == [(1,)]


def test_work_without_the_id_leaves_a_transaction_alone(node, connection):
    id = connection.begin()
    connection.run("CREATE TEMP TABLE own AS SELECT 1 AS n", id)
    connection.insert("query", 1, id)
    for text in "INSERT INTO own VALUES (2)", "INSERT INTO absent VALUES (1)", "BEGIN", "COMMIT":
        with pytest.raises(REFUSED):
            connection.run(text)
    connection.run("ROLLBACK")
    connection.put(flight.FlightDescriptor.for_path("t"), 2)
    assert node.sql("FROM t") == [(2,)]
    connection.end(id, commits=True)
    assert (connection.run("FROM t ORDER BY n"), connection.run("FROM own")) == ([1, 2], [1])


def test_a_cursor_of_adbc_outlives_its_transactions(start):
    node = start()
    node.sql("CREATE TABLE t (n BIGINT)")
    with node.adbc(transactions=True) as adbc, adbc.cursor() as cursor:
        fetch(adbc, "SET genomdb.pushdown = false; CREATE TEMP TABLE own AS SELECT 7 AS n")
        for number, end in enumerate([adbc.commit, adbc.rollback, adbc.commit]):
            cursor.execute("INSERT INTO t VALUES (?)", (number,))
            end()
        assert fetch(adbc, "FROM own") == [(7,)] and fetch(adbc, "SHOW genomdb.pushdown")[0][1] == "false"
        cursor.execute("INSERT INTO t VALUES (?)", (3,))
        node.kill()
        node.start()
        with pytest.raises(dbapi.Error, match="is lost"):
            fetch(adbc, "INSERT INTO t VALUES (4)")
        with pytest.raises(dbapi.Error, match="is lost"):
            cursor.adbc_ingest("t", pa.table({"n": [5]}), mode="append")
        adbc.rollback()
        assert fetch(adbc, "FROM t ORDER BY n") == [(0,), (2,)]
