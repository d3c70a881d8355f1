//! Four numbers modulo 2^255 - 19 at once.
//!
//! A number is five signed limbs in base 2^51. Each limb is an integer in a double, because a fused multiply-add yields
//! 51 bits of a product where AVX2's integer multiplication takes only 32. No step loses a bit: IEEE 754 defines each
//! rounding, and the types [`Field`] and [`Sum`] keep limbs within the bounds that [`Columns::add`] needs.

use core::{
    arch::asm,
    arch::x86_64::{
        __m256d, __m256i, _mm_cvtsd_f64, _mm_unpackhi_pd, _mm256_add_epi64, _mm256_add_pd, _mm256_and_si256,
        _mm256_blendv_pd, _mm256_castpd_si256, _mm256_castsi256_pd, _mm256_extractf128_pd, _mm256_fmadd_pd,
        _mm256_mul_epu32, _mm256_or_si256, _mm256_permute4x64_pd, _mm256_set_pd, _mm256_set1_epi64x,
        _mm256_set1_pd, _mm256_slli_epi64, _mm256_srli_epi64, _mm256_sub_pd, _mm256_xor_pd,
    },
    array::from_fn,
};

pub(super) const LIMBS: usize = 5;
const MASK: i64 = (1 << 51) - 1;
/// 2^51, the base of the limbs.
const BASE: f64 = 2_251_799_813_685_248.0;
/// 1.5 × 2^103. Doubles within 2^102 of it are 2^51 apart, so adding it rounds a number to a multiple of the base.
const HIGH: f64 = 3.0 * BASE * BASE;
/// 1.5 × 2^52. Doubles within 2^51 of it are 1 apart.
const LOW: f64 = 3.0 * BASE;

/// Repeats an expression for all pairs of limbs, column by column. Loops would keep the columns out of registers.
macro_rules! each_pair {
    (|$i:ident, $j:ident| $step:expr) => {
        each_pair!($i, $j, $step; 0 0, 0 1, 1 0, 0 2, 1 1, 2 0, 0 3, 1 2, 2 1, 3 0, 0 4, 1 3, 2 2, 3 1, 4 0,
            1 4, 2 3, 3 2, 4 1, 2 4, 3 3, 4 2, 3 4, 4 3, 4 4)
    };
    ($i:ident, $j:ident, $step:expr; $($first:literal $second:literal),*) => {$({
        let ($i, $j): (usize, usize) = ($first, $second);
        $step;
    })*};
}

/// Four numbers whose limbs are at most 2^50 + 2^12 in size.
#[derive(Clone, Copy)]
pub(super) struct Field(pub(super) [__m256d; LIMBS]);

/// Four numbers whose limbs are at most three times as large as those of a [`Field`].
#[derive(Clone, Copy)]
pub(super) struct Sum([__m256d; LIMBS]);

impl From<Field> for Sum {
    fn from(field: Field) -> Self {
        Self(field.0)
    }
}

impl Field {
    /// Reads 255 bits in each lane, from the lowest word to the highest.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn from_words(numbers: [[u64; 4]; 4]) -> Self {
        #[expect(clippy::cast_precision_loss, reason = "a double holds 51 bits")]
        let limbs = |[a, b, c, d]: [u64; 4]| {
            [a, a >> 51 | b << 13, b >> 38 | c << 26, c >> 25 | d << 39, d >> 12]
                .map(|limb| (limb.cast_signed() & MASK) as f64)
        };
        let [a, b, c, d] = numbers.map(limbs);
        Sum(from_fn(|i| _mm256_set_pd(d[i], c[i], b[i], a[i]))).carried()
    }

    /// Returns 0 or 1 in all lanes.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn from_bit(bit: bool) -> Self {
        Self::splat(&[f64::from(u8::from(bit)), 0.0, 0.0, 0.0, 0.0])
    }

    /// Puts one of the results of [`lanes`](Self::lanes) into all lanes.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn splat(limbs: &[f64; LIMBS]) -> Self {
        Self(from_fn(|i| _mm256_set1_pd(limbs[i])))
    }

    /// Returns the limbs of each lane.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn lanes(self) -> [[f64; LIMBS]; 4] {
        from_fn(|lane| {
            from_fn(|i| {
                let pair = if lane < 2 {
                    _mm256_extractf128_pd::<0>(self.0[i])
                } else {
                    _mm256_extractf128_pd::<1>(self.0[i])
                };
                _mm_cvtsd_f64(if lane % 2 == 0 { pair } else { _mm_unpackhi_pd(pair, pair) })
            })
        })
    }

    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn plus(self, other: Self) -> Sum {
        Sum(from_fn(|i| _mm256_add_pd(self.0[i], other.0[i])))
    }

    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn minus(self, other: Self) -> Sum {
        Sum(from_fn(|i| _mm256_sub_pd(self.0[i], other.0[i])))
    }

    /// Returns 2 `self` + `other`.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn twice_plus(self, other: Self) -> Sum {
        Sum(from_fn(|i| _mm256_fmadd_pd(self.0[i], _mm256_set1_pd(2.0), other.0[i])))
    }

    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn negated(self) -> Self {
        Self(from_fn(|i| _mm256_xor_pd(self.0[i], _mm256_set1_pd(-0.0))))
    }

    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn negated_in(self, chosen: Choice) -> Self {
        Self(from_fn(|i| _mm256_xor_pd(self.0[i], chosen.0)))
    }

    /// Fills the lanes from those that an [`order`] names.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn mixed<const ORDER: i32>(self) -> Self {
        Self(from_fn(|i| _mm256_permute4x64_pd::<ORDER>(self.0[i])))
    }

    /// Takes the lanes of `other` that are chosen.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn or(self, other: Self, chosen: Choice) -> Self {
        Self(from_fn(|i| _mm256_blendv_pd(self.0[i], other.0[i], chosen.0)))
    }

    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn times(self, other: impl Into<Sum>) -> Self {
        Self::product(&self.0, &other.into().0)
    }

    // Inlined copies would compete for registers, and for the processor's cache of decoded instructions.
    #[target_feature(enable = "avx2,fma")]
    #[inline(never)]
    fn product(a: &[__m256d; LIMBS], b: &[__m256d; LIMBS]) -> Self {
        let mut columns = Columns::EMPTY;
        each_pair!(|i, j| columns.add(i + j, a[i], b[j]));
        columns.carried()
    }

    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn squared(self) -> Self {
        let (mut columns, a, Sum(twice)) = (Columns::EMPTY, self.0, self.plus(self));
        each_pair!(|i, j| if i <= j {
            columns.add(i + j, a[i], if i == j { a[j] } else { twice[j] });
        });
        columns.carried()
    }
}

impl Sum {
    /// Moves the multiples of the base in each limb to the next one. 2^255 is 19.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn carried(self) -> Field {
        let high = _mm256_set1_pd(HIGH);
        let multiples: [_; LIMBS] = from_fn(|i| _mm256_sub_pd(_mm256_add_pd(self.0[i], high), high));
        Field(from_fn(|i| {
            let factor = _mm256_set1_pd(if i == 0 { 19.0 } else { 1.0 } / BASE);
            _mm256_fmadd_pd(multiples[(i + 4) % LIMBS], factor, _mm256_sub_pd(self.0[i], multiples[i]))
        }))
    }

    /// Returns the limbs of each lane's remainder, which is below the prime.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn remainders(self) -> [[i64; LIMBS]; 4] {
        #[expect(clippy::cast_possible_truncation, reason = "limbs are small integers")]
        Field(self.0).lanes().map(|limbs| remainder(limbs.map(|limb| limb as i64)))
    }

    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn are_zero(self) -> [bool; 4] {
        self.remainders().map(|limbs| limbs == [0; LIMBS])
    }
}

/// Reduces signed limbs of up to 62 bits modulo the prime.
pub(super) fn remainder(mut limbs: [i64; LIMBS]) -> [i64; LIMBS] {
    // The first pass leaves a number at most 2^16 outside of 0..2^255, and the second one inside.
    for _ in 0..2 {
        let mut carry = 0;
        for limb in &mut limbs {
            (*limb, carry) = ((*limb + carry) & MASK, (*limb + carry) >> 51);
        }
        limbs[0] += 19 * carry;
    }
    match limbs {
        [low, MASK, MASK, MASK, MASK] if low + 19 > MASK => [low + 18 - MASK, 0, 0, 0, 0],
        _ => limbs,
    }
}

/// Names the source of each lane.
pub(super) const fn order(a: i32, b: i32, c: i32, d: i32) -> i32 {
    a | b << 2 | c << 4 | d << 6
}

/// A set of lanes, which have only their sign bit set.
#[derive(Clone, Copy)]
pub(super) struct Choice(__m256d);

impl Choice {
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    pub(super) fn of(lanes: [bool; 4]) -> Self {
        let [a, b, c, d] = lanes.map(|is_chosen| f64::from_bits(u64::from(is_chosen) << 63));
        Self(_mm256_set_pd(d, c, b, a))
    }
}

/// The ten columns of a product, as signed integers that wrap around.
struct Columns {
    sums: [Option<__m256i>; 2 * LIMBS],
    /// The value of each column for a product of zero. The compiler computes these.
    zeros: [u64; 2 * LIMBS],
}

impl Columns {
    const EMPTY: Self = Self { sums: [None; 2 * LIMBS], zeros: [0; 2 * LIMBS] };

    /// Adds the product of a limb of a [`Field`] and one of a [`Sum`], which is below 2^102 in size.
    ///
    /// The first multiplication rounds it to a multiple of the base. The second one subtracts that multiple before it
    /// rounds, and so yields the exact rest. Both results have a fixed exponent, so their bits count like integers.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    fn add(&mut self, column: usize, a: __m256d, b: __m256d) {
        let high = _mm256_fmadd_pd(a, b, _mm256_set1_pd(HIGH));
        let low = _mm256_fmadd_pd(a, b, _mm256_sub_pd(_mm256_set1_pd(HIGH + LOW), high));
        for (column, part, zero) in [(column, low, LOW), (column + 1, high, HIGH)] {
            let part = _mm256_castpd_si256(part);
            self.sums[column] =
                Some(pinned(self.sums[column].map_or(part, |sum| _mm256_add_epi64(sum, part))));
            self.zeros[column] = self.zeros[column].wrapping_add(zero.to_bits());
        }
    }

    /// Reduces the columns to limbs.
    ///
    /// A column has at most five rests of 2^50 and five multiples of about 1.5 × 2^50. With 19 times another column,
    /// that is less than 128 times the base, so a carry times 19 is below 2^12.
    #[target_feature(enable = "avx2,fma")]
    #[inline]
    fn carried(self) -> Field {
        let (add, int) = (|a, b| _mm256_add_epi64(a, b), |value| _mm256_set1_epi64x(value));
        // AVX2 can't shift signed numbers, so 128 times the base is added. Another half centres the rests on zero.
        let raised: [_; LIMBS] = from_fn(|i| {
            let [lower, upper] = [i, i + LIMBS].map(|column| self.sums[column].unwrap_or_else(|| int(0)));
            let zero = self.zeros[i].wrapping_add(self.zeros[i + LIMBS].wrapping_mul(19)).cast_signed();
            let eighteen = add(pinned(add(upper, upper)), _mm256_slli_epi64::<4>(upper));
            add(
                add(pinned(add(lower, upper)), eighteen),
                int(((128_i64 << 51) + (1 << 50)).wrapping_sub(zero)),
            )
        });
        Field(from_fn(|i| {
            let carry = _mm256_srli_epi64::<51>(raised[(i + 4) % LIMBS]);
            let (carry, excess) =
                if i == 0 { (_mm256_mul_epu32(carry, int(19)), 19.0 * 128.0) } else { (carry, 128.0) };
            let limb = add(_mm256_and_si256(raised[i], int(MASK)), carry);
            // With the exponent of 2^52, these bits are the double 2^52 + limb.
            let limb = _mm256_or_si256(limb, _mm256_castpd_si256(_mm256_set1_pd(2.0 * BASE)));
            _mm256_sub_pd(_mm256_castsi256_pd(limb), _mm256_set1_pd(2.5 * BASE + excess))
        }))
    }
}

/// Returns a vector unchanged, and keeps the compiler from moving additions across this step. The compiler would
/// otherwise put all additions of a product at its end, and let their terms wait on the stack.
#[target_feature(enable = "avx2,fma")]
#[inline]
#[expect(unsafe_code, reason = "`black_box` would store the vector")]
fn pinned(mut vector: __m256i) -> __m256i {
    // SAFETY: the assembly is a comment, so it changes nothing.
    unsafe { asm!("/* {0} */", inout(ymm_reg) vector, options(nomem, nostack, preserves_flags)) };
    vector
}
