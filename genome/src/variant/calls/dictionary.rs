//! Numbers for the genotypes that occur.

use foldhash::HashMap;

/// Numbers genotypes from 0, by their first occurrence.
#[derive(Clone, Debug)]
pub struct GenotypeDictionary {
    genotypes: Vec<Box<[u8]>>,
    numbers: HashMap<Box<[u8]>, u32>,
    /// The keys and numbers of short genotypes that were looked up lately.
    recent: [(u32, u32); 64],
}

impl Default for GenotypeDictionary {
    fn default() -> Self {
        Self { genotypes: Vec::new(), numbers: HashMap::default(), recent: [(0, 0); 64] }
    }
}

impl GenotypeDictionary {
    /// Returns the number of a genotype.
    #[inline]
    pub fn number(&mut self, text: &[u8]) -> u32 {
        let key = u32::from_le_bytes(match *text {
            [first, separator, second] => [first, separator, second, 3],
            [only] => [only, 0, 0, 2],
            [] => [0, 0, 0, 1],
            _ => return self.look_up(text),
        });
        let slot = (key.wrapping_mul(0x9e37_79b1) >> 26) as usize;
        match self.recent.get(slot) {
            Some(&(known, number)) if known == key => number,
            _ => {
                let number = self.look_up(text);
                self.recent.get_mut(slot).into_iter().for_each(|recent| *recent = (key, number));
                number
            }
        }
    }

    fn look_up(&mut self, text: &[u8]) -> u32 {
        self.numbers.get(text).copied().unwrap_or_else(|| {
            let number = self.genotypes.len() as u32;
            self.genotypes.push(text.into());
            self.numbers.insert(text.into(), number);
            number
        })
    }

    /// Returns the genotype of a number.
    #[inline]
    pub fn text(&self, number: u32) -> &[u8] {
        self.genotypes.get(number as usize).map_or(&[], |text| text)
    }

    /// Returns all genotypes, in the order of their numbers.
    pub fn genotypes(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        self.genotypes.iter().map(|text| &**text)
    }
}
