"""The deliberate differences between GQL and DuckDB. No other module compensates for one."""

from dialect import either

ORACLE_SETTINGS = [
    # A session is in UTC; in DuckDB it is in the zone of the machine.
    "SET TimeZone = 'UTC'",
    # `/` on integers truncates, as in PostgreSQL; DuckDB returns a DOUBLE.
    "SET integer_division = true",
    # NULL sorts as the largest value, as in PostgreSQL; DuckDB sorts it last in both directions.
    "SET default_null_order = 'nulls_last_on_asc_first_on_desc'",
]


def integer_type(name: str) -> str:
    """Integer arithmetic is done in BIGINT; DuckDB keeps the operands' type, and overflows earlier."""
    return either(name, "BIGINT")


def signed(call: str) -> str:
    """Ranks and `cardinality` are unsigned, so `/` by a signed integer is a decimal division; in DuckDB they are BIGINT."""
    return f"CAST({call} AS BIGINT)"


def is_decimal_mean(value: str) -> str:
    """The mean of decimals is cut after four more digits; in DuckDB it is a DOUBLE."""
    return f"(abs(avg({value})::DOUBLE - sum({value})::DOUBLE / count({value})) < 0.00001)"


def in_session_zone(value: str) -> str:
    """The result of AT TIME ZONE keeps that zone for its fields; in DuckDB they are those of the session's zone."""
    return f"CAST({value} AS TIMESTAMPTZ)"


def float_literal(value: float) -> str:
    """`0.5` is a DOUBLE; in DuckDB it is a DECIMAL."""
    return either(str(value), f"({value})::DOUBLE")


def float_division(dividend: str, divisor: str) -> str:
    """NaN passes no comparison, so this is NULL for `0.0 / 0`; in DuckDB it is greater than every number."""
    ratio = f"({dividend} / {divisor})"
    ordered = f"(CASE WHEN {ratio} < 0.2 OR {ratio} >= 0.2 THEN {ratio} END)"
    # Under `integer_division` the operator rejects a divisor of 0.0; the function does not.
    return either(ordered, f"""nullif("/"({dividend}, {divisor}), 'NaN'::DOUBLE)""")


def guarded(divisor: str) -> str:
    """AND and OR guard a division in their right operand; DuckDB may reorder the operands."""
    return either(divisor, f"nullif({divisor}, 0)")


def xor(left: str, right: str) -> str:
    """`^` is bitwise XOR; in DuckDB it is a power."""
    return either(f"({left} ^ {right})", f"xor({left}, {right})")


def regex_match(text: str, pattern: str) -> str:
    """`~` matches anywhere in the string, as in PostgreSQL; DuckDB matches the whole string."""
    return either(f"({text} ~ {pattern})", f"regexp_matches({text}, {pattern})")


def float_to_integer(value: str) -> str:
    """A cast from a float to an integer truncates; DuckDB rounds."""
    return f"CAST({either(value, f'trunc({value})')} AS BIGINT)"


def numeric_attribute(attribute: str) -> str:
    """An attribute is a number where the other operand is one; DuckDB needs a cast."""
    return attribute + either("", "::DOUBLE")
