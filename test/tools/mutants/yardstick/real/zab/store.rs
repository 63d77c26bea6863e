//! The state machine: keys that hold a number or a list of numbers.
use crate::wire::{wire_enum, Wire};
use std::collections::BTreeMap;

/// A transaction's position: its leader's epoch, then a counter that starts at 1 in each epoch.
pub type Zxid = (u64, u64);
pub type Transaction = (Zxid, Command);

wire_enum!(Command {
    0 => Write { key: String, value: i64 },
    1 => Cas { key: String, expected: i64, value: i64 },
    2 => Append { key: String, value: i64 },
});

wire_enum!(Value {
    0 => Number { number: i64 },
    1 => List { items: Vec<i64> },
});

#[derive(Clone, Default)]
pub struct Store {
    pub applied: Zxid,
    values: BTreeMap<String, Value>,
}

impl Store {
    pub fn read_json(&self, key: &str) -> String {
        match self.values.get(key) {
            None => "null".into(),
            Some(Value::Number { number }) => number.to_string(),
            Some(Value::List { items }) => format!("{:?}", items),
        }
    }

    /// Returns false for a compare-and-set that found another value.
    pub fn apply(&mut self, (zxid, command): &Transaction) -> bool {
        self.applied = *zxid;
        match command.clone() {
            Command::Write { key, value } => drop(self.values.insert(key, Value::Number { number: value })),
            Command::Cas { key, expected, value } => match self.values.get_mut(&key) {
                Some(Value::Number { number }) if *number == expected => *number = value,
                _ => return false,
            },
            Command::Append { key, value } => match self.values.get_mut(&key) {
                Some(Value::List { items }) => items.push(value),
                _ => drop(self.values.insert(key, Value::List { items: vec![value] })),
            },
        }
        true
    }
}

impl Wire for Store {
    fn put(&self, out: &mut Vec<u8>) {
        (self.applied, Vec::from_iter(self.values.clone())).put(out);
    }
    fn get(input: &mut &[u8]) -> Option<Self> {
        let (applied, values): (Zxid, Vec<(String, Value)>) = Wire::get(input)?;
        Some(Store { applied, values: values.into_iter().collect() })
    }
}
