// SPDX-License-Identifier: Apache-2.0
import type { Dimension } from './names/quantity.ts';

/** Bytes per unit. UCUM codes, and the spellings from before. */
const BYTES: Readonly<Record<string, number>> = {
  By: 1,
  B: 1,
  bytes: 1,
  byte: 1,
  kBy: 1e3,
  KBy: 1e3,
  MBy: 1e6,
  GBy: 1e9,
  TBy: 1e12,
  KiBy: 2 ** 10,
  MiBy: 2 ** 20,
  GiBy: 2 ** 30,
  TiBy: 2 ** 40,
};

/** Seconds per unit. */
const SECONDS: Readonly<Record<string, number>> = {
  s: 1,
  seconds: 1,
  sec: 1,
  ms: 1e-3,
  milliseconds: 1e-3,
  us: 1e-6,
  µs: 1e-6,
  μs: 1e-6,
  microseconds: 1e-6,
  ns: 1e-9,
  nanoseconds: 1e-9,
  min: 60,
  h: 3_600,
  d: 86_400,
};

const RATIO: Readonly<Record<string, number>> = { '1': 1, ratio: 1, '%': 1e-2, percent: 1e-2 };
const CORES: Readonly<Record<string, number>> = {
  '{cpu}': 1,
  '{cores}': 1,
  '{core}': 1,
  cores: 1,
  cpu: 1,
  '1': 1,
  'm{cpu}': 1e-3,
  'n{cpu}': 1e-9,
};

/** The canonical unit of each dimension, in UCUM. */
export const CANONICAL_UNIT: Readonly<Record<Dimension, string>> = {
  time: 's',
  memory: 'By',
  ratio: '1',
  cpu: '{cpu}',
  count: '1',
};

const TABLES: Readonly<Record<Exclude<Dimension, 'count'>, Readonly<Record<string, number>>>> = {
  time: SECONDS,
  memory: BYTES,
  ratio: RATIO,
  cpu: CORES,
};

/** A unit of one of these is not a number of things. */
const NOT_A_COUNT = [BYTES, SECONDS, { '%': 1 }] as const;

/**
 * Gives what a value in `unit` must be multiplied by to be in the canonical unit of a dimension;
 * `undefined` when it is a unit of something else.
 */
export const unitFactor = (dimension: Dimension, unit: string): number | undefined => {
  if (dimension === 'count') {
    return NOT_A_COUNT.some((table) => Object.hasOwn(table, unit)) ? undefined : 1;
  }
  const table = TABLES[dimension];
  return Object.hasOwn(table, unit) ? table[unit] : undefined;
};

/**
 * Converts a value by a factor of {@link unitFactor}. Small factors divide, so that 35 ms is the very
 * number that 0.035 s is.
 */
export const convert = (value: number, factor: number): number =>
  factor < 1 ? value / Math.round(1 / factor) : value * factor;
