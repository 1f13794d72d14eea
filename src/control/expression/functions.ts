// SPDX-License-Identifier: Apache-2.0
/**
 * The functions that expressions may call: those of the CEL package, where it differs from the language
 * definition or the product our own, and `quantity()`.
 *
 * Source: github.com/google/cel-spec/blob/v0.25.1/doc/langdef.md
 */
import {
  type CelFunc,
  CelScalar,
  type CelValue,
  celEnv,
  celFunc,
  celMethod,
  celType,
  isCelError,
  objectType,
  parse,
  plan,
} from '@bufbuild/cel';
import { strings } from '@bufbuild/cel/ext';
import { zoneOffsetMs } from '../../base/domain/runtime/time-zone.ts';
import { parseQuantity } from '../../base/domain/text/quantity-text.ts';
import { FailureError, fault, type Outcome } from './outcome.ts';
import { matchesPattern } from './pattern.ts';

const { BOOL, DOUBLE, INT, STRING } = CelScalar;

/** A time as the package holds it. */
interface Timestamp {
  readonly message: { readonly seconds: bigint; readonly nanos: number };
}

const standard = celEnv().funcs;

const TIMESTAMP = objectType('google.protobuf.Timestamp');

const toDouble = (text: string): number => {
  if (
    !/^(?:[-+]?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][-+]?[0-9]+)?|NaN|[-+]?Infinity)$/.test(text)
  ) {
    throw new Error(`${JSON.stringify(text)} is not a number`);
  }
  return Number(text);
};

const toInt = (text: string): CelValue => {
  const value = /^[-+]?[0-9]{1,20}$/.test(text) ? BigInt(text) : undefined;
  if (value === undefined || BigInt.asIntN(64, value) !== value) {
    throw new Error(`${JSON.stringify(text)} is not a 64-bit integer`);
  }
  return value;
};

const toQuantity = (text: string): number => {
  const amount = parseQuantity(text);
  if (amount === null) throw new Error(`${JSON.stringify(text)} is not a quantity such as 256Mi`);
  return amount;
};

const OFFSET = /^(?:GMT)?([-+]?)([0-9]{2}):([0-9]{2})(?::([0-9]{2}))?$/;

/** How far the clocks of a zone are ahead of UTC; `zone` is `+02:00` or a name such as `Europe/Berlin`. */
const aheadMs = (zone: string, ms: number): number => {
  const [, sign, hours, minutes, seconds = 0] = OFFSET.exec(zone) ?? [];
  if (hours === undefined) return zoneOffsetMs(zone, ms);
  const ahead = (Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds);
  return (sign === '-' ? -ahead : ahead) * 1000;
};

const DAY_MS = 86_400_000;

const PARTS = {
  getFullYear: (date) => date.getUTCFullYear(),
  getMonth: (date) => date.getUTCMonth(),
  getDate: (date) => date.getUTCDate(),
  getDayOfMonth: (date) => date.getUTCDate() - 1,
  getDayOfWeek: (date) => date.getUTCDay(),
  getDayOfYear: (date) => {
    const year = new Date(date);
    return Math.floor((date.getTime() - year.setUTCMonth(0, 1)) / DAY_MS);
  },
  getHours: (date) => date.getUTCHours(),
  getMinutes: (date) => date.getUTCMinutes(),
  getSeconds: (date) => date.getUTCSeconds(),
  getMilliseconds: (date) => date.getUTCMilliseconds(),
} as const satisfies Readonly<Record<string, (date: Date) => number>>;

/** The names of the parts, as CEL calls them. */
const TIME_PARTS = Object.keys(PARTS) as readonly (keyof typeof PARTS)[];

/**
 * Works out one part of a time, such as its hour. The CEL package does it in the zone of the machine, so that an hour
 * is wrong when its clocks change: a verdict must not depend on where the operator runs.
 * @param ms since 1970, UTC
 * @throws RangeError when there is no such zone
 */
const timePart = (part: keyof typeof PARTS, ms: number, zone = 'UTC'): bigint =>
  BigInt(PARTS[part](new Date(ms + aheadMs(zone, ms))));

const timeMethods = TIME_PARTS.flatMap((part) => {
  const read = (time: unknown, zone?: string): bigint => {
    const { seconds, nanos } = (time as Timestamp).message;
    return timePart(part, Number(seconds) * 1000 + Math.floor(nanos / 1e6), zone);
  };
  return [
    celMethod(part, TIMESTAMP, [], INT, function () {
      return read(this);
    }),
    celMethod(part, TIMESTAMP, [STRING], INT, function (zone) {
      return read(this, zone);
    }),
  ];
});

const own: CelFunc[] = [
  celFunc('double', [STRING], DOUBLE, toDouble),
  celFunc('int', [STRING], INT, toInt as (text: string) => bigint),
  // Seconds, as int() gives them back; the package takes them for milliseconds.
  celFunc('timestamp', [INT], TIMESTAMP, (seconds) => {
    const text = new Date(Number(seconds) * 1000).toISOString();
    return standard.find('timestamp')?.call(0, undefined, [text]) as never;
  }),
  // The package compiles the pattern anew for each text.
  celMethod('matches', STRING, [STRING], BOOL, function (pattern) {
    return matchesPattern(pattern, this);
  }),
  celFunc('quantity', [STRING], DOUBLE, toQuantity),
  celFunc('quantity', [INT], DOUBLE, Number),
  celFunc('quantity', [DOUBLE], DOUBLE, (amount) => amount),
  ...timeMethods,
];

let work: () => void = () => undefined;

const environment = celEnv({
  funcs: [
    ...strings,
    ...own,
    celFunc('enter', [], BOOL, () => {
      work();
      return true;
    }),
  ],
});

const enter = plan(environment, parse('enter()'));

/** Runs `todo` where functions on times work: they look their types up in a running evaluation. */
export const withinCel = <T>(todo: () => T): T => {
  let result: { readonly value: T } | undefined;
  work = () => {
    result = { value: todo() };
  };
  const answer = enter();
  if (result === undefined) throw isCelError(answer) ? answer : new Error('CEL did not run');
  return result.value;
};

/** The ways to call a function, method or operator; none when it does not exist. */
export const overloadsOf = (name: string): readonly CelFunc[] =>
  name === 'enter' ? [] : [...(environment.funcs.find(name) ?? [])];

/** The names of all functions and methods that can be written with a name. */
export const FUNCTION_NAMES: readonly string[] = [
  ...new Set([...environment.funcs].map(({ name }) => name)),
].filter((name) => /^[a-z]/i.test(name) && name !== 'enter');

/** An operator as it is written: `_+_` is `+`. */
export const shownName = (name: string): string => name.replace(/^[@_]|_$/g, '') || name;

/** What an exception of a function comes to. */
export const failureOf = (thrown: unknown): Outcome => {
  if (thrown instanceof FailureError) return thrown.failure;
  if (isCelError(thrown) && thrown.cause instanceof FailureError) return thrown.cause.failure;
  return fault(thrown instanceof Error ? thrown.message : String(thrown));
};

/** Calls a function or operator of CEL; only {@link withinCel}. */
export const celCall = (name: string, args: CelValue[], target?: CelValue): Outcome => {
  const group = environment.funcs.find(name);
  if (group === undefined) return fault(`there is no function \`${name}\``);
  const result = group.call(0, target, args);
  if (result === undefined) {
    const given = (target === undefined ? args : [target, ...args])
      .map((each) => celType(each).name)
      .join(' and ');
    return fault(`\`${shownName(name)}\` cannot take ${given}`);
  }
  return isCelError(result) ? failureOf(result) : result;
};
