//! Types by the names that SQL and its dialects have for them, where DataFusion knows no such name.

use std::{convert::Infallible, sync::Arc};

use datafusion::{
    arrow::datatypes::{DataType, Field, FieldRef, TimeUnit},
    common::Result,
    logical_expr::planner::TypePlanner,
    sql::sqlparser::ast::{self as sql, TimezoneInfo},
};

use crate::expressions::each_expression;

/// The Arrow types of SQL's type names; DataFusion decides those that are missing here.
#[derive(Debug)]
pub(crate) struct DataTypes {
    /// The time zone of the session, if it has one.
    pub(crate) time_zone: Option<Arc<str>>,
}

impl TypePlanner for DataTypes {
    fn plan_type_field(&self, data_type: &sql::DataType) -> Result<Option<FieldRef>> {
        let data_type = self.plan(data_type);
        Ok(data_type.map(|data_type| Arc::new(Field::new("", data_type, true))))
    }
}

impl DataTypes {
    fn plan(&self, data_type: &sql::DataType) -> Option<DataType> {
        use sql::DataType as Name;
        match data_type {
            // Lengths are promises that nobody checks, as in SQLite and DuckDB.
            Name::Binary(_) | Name::Varbinary(_) | Name::Blob(_) => Some(DataType::Binary),
            Name::Character(_) | Name::CharacterVarying(_) | Name::CharVarying(_) | Name::Nvarchar(_) => {
                Some(DataType::Utf8)
            }
            Name::Datetime(digits) => Some(DataType::Timestamp(unit(*digits)?, None)),
            Name::Timestamp(digits, zone) => {
                let utc = || self.time_zone.clone().unwrap_or_else(|| "UTC".into());
                Some(DataType::Timestamp(unit(*digits)?, has_zone(*zone).then(utc)))
            }
            Name::Time(digits, zone) if !has_zone(*zone) => match unit(*digits)? {
                unit @ (TimeUnit::Second | TimeUnit::Millisecond) => Some(DataType::Time32(unit)),
                unit => Some(DataType::Time64(unit)),
            },
            _ => None,
        }
    }
}

const fn has_zone(zone: TimezoneInfo) -> bool {
    matches!(zone, TimezoneInfo::WithTimeZone | TimezoneInfo::Tz)
}

/// Gives a time with more digits than its type holds a type that holds them, so that no digit is lost.
pub(crate) fn keep_digits(statement: &mut impl sql::VisitMut) {
    let Ok(()) = each_expression(statement, |expr| {
        let (value, data_type) = match expr {
            sql::Expr::TypedString(literal) => (&literal.value.value, &mut literal.data_type),
            sql::Expr::Cast { expr, data_type, .. } => match &**expr {
                sql::Expr::Value(value) => (&value.value, data_type),
                _ => return Ok(()),
            },
            _ => return Ok(()),
        };
        if let sql::Value::SingleQuotedString(text) = value
            && digits(text) > 6
            && let sql::DataType::Timestamp(precision @ None, _) | sql::DataType::Time(precision @ None, _) =
                data_type
        {
            *precision = Some(9);
        }
        Ok::<_, Infallible>(())
    });
}

/// Returns the number of fractional digits of seconds.
fn digits(text: &str) -> usize {
    let fraction = text.rsplit_once('.').map_or("", |(_, fraction)| fraction);
    fraction.bytes().take_while(u8::is_ascii_digit).count()
}

/// Returns the unit that holds this many fractional digits of seconds. The default is six, as in PostgreSQL and
/// DuckDB, so that every year of history fits.
const fn unit(digits: Option<u64>) -> Option<TimeUnit> {
    match digits {
        Some(0) => Some(TimeUnit::Second),
        Some(1..=3) => Some(TimeUnit::Millisecond),
        Some(4..=6) | None => Some(TimeUnit::Microsecond),
        Some(7..=9) => Some(TimeUnit::Nanosecond),
        Some(_) => None,
    }
}
