/** Quantities in Kubernetes notation, as defined by k8s.io/apimachinery/pkg/api/resource. */

/** The power of ten for each suffix. */
const DECIMAL_EXPONENTS: Readonly<Record<string, number>> = {
  n: -9,
  u: -6,
  m: -3,
  '': 0,
  k: 3,
  M: 6,
  G: 9,
  T: 12,
  P: 15,
  E: 18,
};
const BINARY_SUFFIXES = ['Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei'];

/** An `E` followed by digits is an exponent; without digits it means 10^18. */
const QUANTITY = /^([+-]?)(\d*)(?:\.(\d*))?(?:([KMGTPE]i)|[eE]([+-]?\d{1,2})|([numkMGTPE]?))$/;

/** Conversion factors: a quantity is multiplied by `perOne` and divided by `ones` to get the unit. */
const UNITS = {
  thousandths: { perOne: 1000n, ones: 1n },
  ones: { perOne: 1n, ones: 1n },
  mebibytes: { perOne: 1n, ones: 1024n ** 2n },
} as const;

/**
 * Converts `quantity` (`3920m`, `15Gi`, `1e3`) to whole units. It rounds down, because a part of a unit cannot be
 * promised, and never exceeds the largest safe integer. Undefined if it is negative or not a quantity.
 */
export function amountOfQuantity(quantity: string, unit: keyof typeof UNITS): number | undefined {
  const match = QUANTITY.exec(quantity);
  if (match === null) return undefined;
  const [, sign, whole = '', fraction = '', binary, exponent, suffix = ''] = match;
  if (sign === '-' || whole + fraction === '') return undefined;
  const scale = binary !== undefined ? 0 : exponent !== undefined ? Number(exponent) : (DECIMAL_EXPONENTS[suffix] ?? 0);
  const tens = scale - fraction.length;
  const factor = binary === undefined ? 1n : 1024n ** BigInt(BINARY_SUFFIXES.indexOf(binary) + 1);
  const { perOne, ones } = UNITS[unit];
  const numerator = BigInt(whole + fraction) * factor * perOne * 10n ** BigInt(Math.max(0, tens));
  const amount = numerator / (ones * 10n ** BigInt(Math.max(0, -tens)));
  return Number(amount > MAX_AMOUNT ? MAX_AMOUNT : amount);
}

const MAX_AMOUNT = BigInt(Number.MAX_SAFE_INTEGER);
