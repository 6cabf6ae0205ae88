//! Rows come back as they were, whatever their types; damaged bytes give errors.

use std::{collections::HashMap, sync::Arc};

use arrow_array::{
    Array, ArrayRef, BinaryArray, BooleanArray, Decimal128Array, Decimal256Array, DictionaryArray,
    FixedSizeBinaryArray, FixedSizeListArray, Float64Array, Int8Array, Int32Array, Int64Array,
    IntervalMonthDayNanoArray, LargeStringArray, ListArray, MapArray, NullArray, RecordBatch, RunArray,
    StringArray, StringViewArray, StructArray, TimestampMicrosecondArray, UnionArray,
    builder::{Int64Builder, ListViewBuilder, MapBuilder, StringBuilder},
    make_array,
    types::{Int8Type, Int32Type},
};
use arrow_buffer::{BooleanBuffer, IntervalMonthDayNano, NullBuffer, OffsetBuffer, ScalarBuffer, i256};
use arrow_schema::{DataType, Field as ArrowField, Fields, Schema, TimeUnit, UnionFields};
use proptest::prelude::*;

use super::*;
use crate::{
    LayoutError,
    block::{
        BlockEntry, BlockReader, Column, ColumnGroup, EncodedBlock, Field, PageDirectory, Piece, RowRanges,
    },
    cursor::Cursor,
    index::IndexPage,
    key::{ChunkKey, Key, SourceId, TableId},
};

fn round_trip(batch: &RecordBatch) -> RecordBatch {
    let block = encode_rows(batch, 0).unwrap();
    let decoded = decoded(batch, &block);
    assert_eq!(self::decoded(batch, &with_typed_pages(&block, batch)), decoded);
    decoded
}

fn decoded(batch: &RecordBatch, block: &EncodedBlock) -> RecordBatch {
    let rows = RowRanges::all(batch.num_rows());
    let whole = reader(block, block.entry.directory.all_pieces());
    let columns = (0..).zip(batch.schema_ref().fields()).map(|(index, field)| {
        // Only the pieces that the index names for a column are needed for it.
        let alone = reader(block, block.entry.pieces([Field::Value(index)]));
        let column = whole.value(index, field, &rows).unwrap();
        assert_eq!(&alone.value(index, field, &rows).unwrap(), &column);
        column
    });
    let columns = columns.collect();
    let options = arrow_array::RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    RecordBatch::try_new_with_options(batch.schema(), columns, &options).unwrap()
}

fn reader(block: &EncodedBlock, pieces: Vec<Piece>) -> BlockReader {
    let mut reader = BlockReader::new(block.entry.clone());
    for piece in pieces {
        reader.insert(piece, block.groups[0].1[usize::from(piece.number)].clone());
    }
    reader
}

fn list(values: ArrayRef, lengths: &[usize], nulls: Option<NullBuffer>) -> ArrayRef {
    let field = Arc::new(ArrowField::new("element", values.data_type().clone(), true));
    Arc::new(ListArray::new(field, OffsetBuffer::from_lengths(lengths.iter().copied()), values, nulls))
}

/// Six rows of many types, some within others.
fn columns() -> Vec<(&'static str, ArrayRef)> {
    [flat_columns(), nested_columns()].concat()
}

fn strings() -> StringArray {
    StringArray::from(vec![Some("a"), None, Some(""), Some("é"), Some("a"), Some("zz")])
}

fn flat_columns() -> Vec<(&'static str, ArrayRef)> {
    vec![
        ("null", Arc::new(NullArray::new(6))),
        (
            "boolean",
            Arc::new(BooleanArray::from(vec![Some(true), None, Some(false), Some(true), None, Some(true)])),
        ),
        ("int", Arc::new(Int64Array::from(vec![i64::MIN, -1, 0, 1, 2, i64::MAX]))),
        ("float", Arc::new(Float64Array::from(vec![f64::NAN, f64::INFINITY, -0.0, 0.1, 1e300, 2.5]))),
        ("text", Arc::new(strings())),
        ("large", Arc::new(LargeStringArray::from(vec!["ein", "zwei", "", "vier", "5", "6"]))),
        (
            "view",
            Arc::new(StringViewArray::from(vec![
                "short",
                "a text of more than twelve bytes",
                "",
                "x",
                "another long text here",
                "y",
            ])),
        ),
        (
            "binary",
            Arc::new(BinaryArray::from_opt_vec(vec![
                Some(b"\xff\0"),
                None,
                Some(b""),
                Some(b"1"),
                Some(b"2"),
                None,
            ])),
        ),
        ("fixed", Arc::new(FixedSizeBinaryArray::try_from_iter((0..6_u8).map(|n| [n; 3])).unwrap())),
        (
            "decimal",
            Arc::new(
                Decimal128Array::from(vec![1_i128 << 100, -7, 0, 1, 2, 3])
                    .with_precision_and_scale(38, 10)
                    .unwrap(),
            ),
        ),
        (
            "wide",
            Arc::new(
                Decimal256Array::from_iter_values((0..6).map(|n| i256::from_i128(n) << 130))
                    .with_precision_and_scale(76, -3)
                    .unwrap(),
            ),
        ),
        (
            "when",
            Arc::new(
                TimestampMicrosecondArray::from(vec![
                    Some(0),
                    None,
                    Some(-1),
                    Some(i64::MAX),
                    Some(1),
                    Some(2),
                ])
                .with_timezone("Europe/Berlin"),
            ),
        ),
        ("interval", Arc::new(IntervalMonthDayNanoArray::from(vec![IntervalMonthDayNano::new(1, -2, 3); 6]))),
    ]
}

fn nested_columns() -> Vec<(&'static str, ArrayRef)> {
    let nulls = Some(NullBuffer::new(BooleanBuffer::from(vec![true, false, true, true, false, true])));
    let keys = Int8Array::from(vec![Some(2), None, Some(0), Some(2), Some(1), Some(1)]);
    let dictionary: ArrayRef = Arc::new(DictionaryArray::<Int8Type>::new(keys, Arc::new(strings())));
    let fields: Fields = vec![
        ArrowField::new("d", dictionary.data_type().clone(), true),
        ArrowField::new("t", DataType::Utf8, true).with_metadata(HashMap::from([("k".into(), "v".into())])),
    ]
    .into();
    let structs: ArrayRef =
        Arc::new(StructArray::new(fields, vec![Arc::clone(&dictionary), Arc::new(strings())], nulls.clone()));
    let mut maps = MapBuilder::new(None, StringBuilder::new(), Int64Builder::new());
    let mut views = ListViewBuilder::new(Int64Builder::new());
    for row in 0..6_i64 {
        (0..row % 3).for_each(|n| {
            maps.keys().append_value(format!("k{n}"));
            maps.values().append_option((n != 1).then_some(n));
            views.values().append_value(n * row);
        });
        maps.append(row != 4).unwrap();
        views.append(row != 2);
    }
    let maps: MapArray = maps.finish();
    let ends = Int32Array::from(vec![1, 4, 6]);
    let runs = RunArray::<Int32Type>::try_new(&ends, &StringArray::from(vec![Some("x"), None, Some("y")]));
    let unions = |dense: bool| -> ArrayRef {
        let ids = ScalarBuffer::from(vec![0_i8, 5, 0, 5, 5, 0]);
        let offsets = dense.then(|| ScalarBuffer::from(vec![0_i32, 0, 1, 1, 2, 2]));
        let length = if dense { 3 } else { 6 };
        let fields =
            [ArrowField::new("i", DataType::Int64, true), ArrowField::new("t", DataType::Utf8, true)];
        let children: Vec<ArrayRef> = vec![
            Arc::new(Int64Array::from_iter_values(0..length)),
            strings().slice(0, length as usize).into_data_ref(),
        ];
        Arc::new(
            UnionArray::try_new(UnionFields::try_new([0, 5], fields).unwrap(), ids, offsets, children)
                .unwrap(),
        )
    };
    let item = Arc::new(ArrowField::new("item", DataType::Float64, true));
    let pairs = Float64Array::from_iter((0..12).map(|n| (n % 5 != 0).then_some(f64::from(n) / 3.0)));
    vec![
        ("dictionary", Arc::clone(&dictionary)),
        ("struct", Arc::clone(&structs)),
        ("list", list(structs.clone(), &[1, 0, 2, 0, 3, 0], nulls.clone())),
        ("lists", list(list(Arc::new(strings()), &[2, 0, 4], None), &[0, 1, 0, 2, 0, 0], None)),
        ("list_view", Arc::new(views.finish())),
        ("pair", Arc::new(FixedSizeListArray::new(item, 2, Arc::new(pairs), nulls))),
        ("map", Arc::new(maps)),
        ("runs", Arc::new(runs.unwrap())),
        ("sparse", unions(false)),
        ("dense", unions(true)),
    ]
}

trait IntoRef {
    fn into_data_ref(self) -> ArrayRef;
}

impl<T: Array> IntoRef for T {
    /// A new array of the same values: unions need their children whole.
    fn into_data_ref(self) -> ArrayRef {
        make_array(self.to_data())
    }
}

fn batch() -> RecordBatch {
    let (names, arrays): (Vec<_>, Vec<_>) = columns().into_iter().unzip();
    let field = |(name, array): (&&str, &ArrayRef)| {
        let field = ArrowField::new(*name, array.data_type().clone(), array.is_nullable());
        field.with_dict_is_ordered(true).with_metadata(HashMap::from([("unit".into(), (*name).into())]))
    };
    let fields: Vec<ArrowField> = names.iter().zip(&arrays).map(field).collect();
    let schema = Schema::new(fields).with_metadata(HashMap::from([("pandas".into(), "{}".into())]));
    RecordBatch::try_new(Arc::new(schema), arrays).unwrap()
}

#[test]
fn every_type_comes_back() {
    let batch = batch();
    assert_eq!(round_trip(&batch), batch);
    for start in 0..=6 {
        for length in 0..=6 - start {
            let slice = batch.slice(start, length);
            assert_eq!(round_trip(&slice), slice, "{start} + {length}");
        }
    }
    let nothing = RecordBatch::new_empty(batch.schema());
    assert_eq!(round_trip(&nothing), nothing);
    let options = arrow_array::RecordBatchOptions::new().with_row_count(Some(7));
    let no_columns = RecordBatch::try_new_with_options(Arc::new(Schema::empty()), vec![], &options).unwrap();
    assert_eq!(round_trip(&no_columns), no_columns);
}

#[test]
fn some_rows_of_every_type_come_back() {
    let batch = batch();
    let block = encode_rows(&batch, 0).unwrap();
    let reader = reader(&block, block.entry.directory.all_pieces());
    let rows = RowRanges::from_ranges(6, [1..2, 3..5]);
    for ((index, field), column) in (0..).zip(batch.schema_ref().fields()).zip(batch.columns()) {
        let found = reader.value(index, field, &rows).unwrap();
        let (one, two) = (column.slice(1, 1), column.slice(3, 2));
        assert_eq!((&found.slice(0, 1), &found.slice(1, 2)), (&one, &two), "{field}");
    }
}

#[test]
fn a_schema_comes_back() {
    let schema = batch().schema();
    check_schema(&schema).unwrap();
    let mut bytes = Vec::new();
    put_schema(&mut bytes, &schema);
    let read = read_schema(&mut Cursor::new("schema", &bytes)).unwrap();
    assert_eq!(read, schema);
    // Equality of fields leaves out whether a dictionary is ordered.
    let ordered = |schema: &Schema| schema.field_with_name("dictionary").unwrap().dict_is_ordered();
    assert_eq!(ordered(&read), Some(true));
}

#[test]
fn what_cannot_be_a_column_is_refused() {
    let check = |data_type: DataType, expected: &str| {
        let fields =
            vec![ArrowField::new("fine", DataType::Int8, true), ArrowField::new("x", data_type, true)];
        assert_eq!(check_schema(&Schema::new(fields)).unwrap_err().to_string(), expected);
    };
    let refused = |reason| format!("column `x` cannot be stored: {reason}");
    let mut deep = DataType::Int8;
    for _ in 0..40 {
        deep = DataType::List(Arc::new(ArrowField::new("item", deep, true)));
    }
    check(deep, &refused("its type is nested more than 32 deep"));
    check(DataType::FixedSizeBinary(-1), &refused("a fixed size is negative or too large"));
    check(DataType::Time32(TimeUnit::Nanosecond), &refused("a time of 32 bits has seconds or milliseconds"));
    check(
        DataType::Decimal128(39, 0),
        &refused("a decimal has another precision or scale than its width allows"),
    );
    let keys = DataType::Dictionary(Box::new(DataType::Utf8), Box::new(DataType::Utf8));
    check(keys, &refused("the keys of a dictionary are integers"));
    let twice = Schema::new(vec![
        ArrowField::new("a", DataType::Int8, true),
        ArrowField::new("a", DataType::Utf8, true),
    ]);
    assert_eq!(
        check_schema(&twice).unwrap_err().to_string(),
        "column `a` cannot be stored: another column has the same name"
    );
}

/// A slice of a large array takes what its own rows take.
#[test]
fn a_slice_is_small() {
    let text = |n: usize| format!("the text of row {n} is longer than a view holds");
    let many = 40_000;
    let values = StringArray::from_iter_values((0..many).map(text));
    let views = StringViewArray::from_iter_values((0..many).map(text));
    let keys = Int32Array::from_iter_values(0..many as i32);
    let dictionary = DictionaryArray::<Int32Type>::new(keys, Arc::new(values.clone()));
    let within: ArrayRef = list(Arc::new(views.clone()), &vec![1; many], None);
    for array in [Arc::new(values) as ArrayRef, Arc::new(views), Arc::new(dictionary), within] {
        let field = ArrowField::new("x", array.data_type().clone(), true);
        let batch = RecordBatch::try_new(Arc::new(Schema::new(vec![field])), vec![array]).unwrap();
        let slice = batch.slice(30_000, 10);
        assert_eq!(round_trip(&slice), slice);
        let bytes = encode_rows(&slice, 0).unwrap().byte_count();
        assert!(bytes < 400, "{bytes} bytes for {}", batch.schema().field(0).data_type());
    }
}

#[test]
fn too_many_rows_are_refused() {
    let array: ArrayRef = Arc::new(NullArray::new(CHUNK_ROWS_MAX + 1));
    let schema = Schema::new(vec![ArrowField::new("x", DataType::Null, true)]);
    let batch = RecordBatch::try_new(Arc::new(schema), vec![array]).unwrap();
    assert!(matches!(encode_rows(&batch, 0), Err(LayoutError::RecordTooLarge { .. })));
    assert_eq!(round_trip(&batch.slice(1, CHUNK_ROWS_MAX)).num_rows(), CHUNK_ROWS_MAX);
}

#[test]
fn a_null_where_none_may_be_is_damage() {
    let array: ArrayRef = Arc::new(Int8Array::from(vec![Some(1), None]));
    let schema = Arc::new(Schema::new(vec![ArrowField::new("x", DataType::Int8, true)]));
    let block = encode_rows(&RecordBatch::try_new(schema, vec![array]).unwrap(), 7).unwrap();
    let reader = reader(&block, block.entry.directory.all_pieces());
    let error =
        reader.value(0, &ArrowField::new("x", DataType::Int8, false), &RowRanges::all(2)).unwrap_err();
    assert_eq!(
        error.to_string(),
        "block 7: the page of column number 1 is corrupt: `x` has a NULL, and may have none"
    );
}

#[test]
fn an_index_comes_back_and_names_pieces() {
    let block = |number, rows, pages: [u32; 4]| {
        let mut directory = PageDirectory::default();
        let pages = (0..).zip(pages);
        pages.for_each(|(column, bytes)| directory.push(Column::Value(column), ColumnGroup::CHUNK, bytes));
        BlockEntry::of_rows(number, rows, directory)
    };
    let index = IndexPage::new(vec![block(0, 9, [10, 70_000, 0, 200_000]), block(1, 1 << 16, [1, 2, 3, 4])]);
    assert_eq!(index_from_bytes(&index_to_bytes(&index)).unwrap(), index);
    let none = IndexPage::new(Vec::new());
    assert_eq!(index_from_bytes(&index_to_bytes(&none)).unwrap(), none);
    assert_eq!(index.rows(), 65_545);
    let entry = index.entry(0).unwrap();
    let pieces = |column| {
        let pieces = entry.pieces([Field::Value(column)]).into_iter();
        pieces.map(|piece| piece.number).collect::<Vec<_>>()
    };
    assert_eq!([0, 1, 2, 17].map(pieces), [vec![0], vec![0, 1], vec![], vec![]]);
    assert_eq!(pieces(3), [1, 2, 3, 4]);
    let all = entry.directory.all_pieces();
    let bytes: usize = all.iter().map(|piece| entry.directory.piece_bytes(*piece)).sum();
    assert_eq!(bytes as u64, entry.directory.total_bytes());
    let (table, source) = (TableId(1), SourceId(2));
    let key = entry.key(table, source, all[1]).to_bytes();
    assert_eq!(key, Key::Chunk(ChunkKey { table, source, chunk: 0, piece: 1 }).to_bytes());
    assert!(key.starts_with(&entry.prefix(table, source)));
}

proptest! {
    #[test]
    fn numbers_and_strings_come_back(
        rows in prop::collection::vec((any::<Option<i64>>(), any::<Option<String>>(), prop::collection::vec(any::<Option<f64>>(), 0..genomdb_test_support::sized(12, 100))), 0..genomdb_test_support::sized(70, 200)),
        cut in any::<(prop::sample::Index, prop::sample::Index)>(),
    ) {
        let numbers: ArrayRef = Arc::new(Int64Array::from_iter(rows.iter().map(|row| row.0)));
        let strings: ArrayRef = Arc::new(StringArray::from_iter(rows.iter().map(|row| row.1.as_deref())));
        let views: ArrayRef = Arc::new(StringViewArray::from_iter(rows.iter().map(|row| row.1.as_deref())));
        let keys: ArrayRef = Arc::new(rows.iter().map(|row| row.1.as_deref()).collect::<DictionaryArray<Int32Type>>());
        let items: ArrayRef = Arc::new(Float64Array::from_iter(rows.iter().flat_map(|row| row.2.iter().copied())));
        let lists = list(items, &rows.iter().map(|row| row.2.len()).collect::<Vec<_>>(), None);
        let arrays = [("n", numbers), ("t", strings), ("v", views), ("k", keys), ("l", lists)];
        let batch = RecordBatch::try_from_iter_with_nullable(arrays.map(|(name, array)| (name, array, true))).unwrap();
        prop_assert_eq!(round_trip(&batch), batch.clone());
        if !rows.is_empty() {
            let start = cut.0.index(rows.len());
            let slice = batch.slice(start, cut.1.index(rows.len() - start + 1));
            prop_assert_eq!(round_trip(&slice), slice);
        }
    }

    /// Bytes are changed beneath checksum and compression, where only a bug of the writer could change them.
    #[test]
    fn changed_values_are_safe(
        column in any::<prop::sample::Index>(),
        flips in prop::collection::vec((any::<prop::sample::Index>(), 1..=255_u8), 1..4),
        cut in any::<prop::sample::Index>(),
    ) {
        let columns = columns();
        let (_, array) = &columns[column.index(columns.len())];
        let mut bytes = Vec::new();
        array::encode(array, &mut bytes).unwrap();
        flips.iter().filter(|_| !bytes.is_empty()).collect::<Vec<_>>().iter().for_each(|(index, flip)| {
            *index.get_mut(&mut bytes) ^= flip;
        });
        if let Ok(read) = array::decode(Cursor::new("page", &bytes), array.data_type(), 6) {
            prop_assert_eq!(read.len(), 6);
            // Whatever the changed values are, the array can be printed.
            let _text = format!("{read:?}");
        }
        if !bytes.is_empty() {
            let short = &bytes[..cut.index(bytes.len())];
            prop_assert!(array::decode(Cursor::new("page", short), array.data_type(), 6).is_err());
        }
    }

    #[test]
    fn damage_gives_an_error(
        flips in prop::collection::vec((any::<prop::sample::Index>(), 1..=255_u8), 1..4),
        mend in any::<bool>(),
    ) {
        let batch = batch();
        let whole = index_to_bytes(&IndexPage::new(vec![encode_rows(&batch, 0).unwrap().entry; 3]));
        let mut bytes = whole.clone();
        flips.iter().for_each(|(index, flip)| *index.get_mut(&mut bytes) ^= flip);
        if mend {
            crate::envelope::mend(&mut bytes);
        }
        let read = index_from_bytes(&bytes);
        prop_assert!(mend || bytes == whole || read.is_err());
        let mut schema = Vec::new();
        put_schema(&mut schema, &batch.schema());
        flips.iter().for_each(|(index, flip)| *index.get_mut(&mut schema) ^= flip);
        if let Ok(read) = read_schema(&mut Cursor::new("schema", &schema)) {
            // A changed schema is one that could be written, but for the names.
            let mut again = Vec::new();
            put_schema(&mut again, &read);
            prop_assert_eq!(read_schema(&mut Cursor::new("schema", &again)).unwrap(), read);
        }
        let mut block = encode_rows(&batch, 0).unwrap();
        let mut first = block.groups[0].1[0].to_vec();
        flips.iter().for_each(|(index, flip)| *index.get_mut(&mut first) ^= flip);
        let changed = first != block.groups[0].1[0];
        block.groups[0].1[0] = first.into();
        let reader = reader(&block, block.entry.directory.all_pieces());
        let (schema, rows) = (batch.schema(), RowRanges::all(batch.num_rows()));
        let columns = (0..).zip(schema.fields()).map(|(index, field)| reader.value(index, field, &rows));
        prop_assert_eq!(columns.filter(Result::is_err).count() > 0, changed);
    }
}
