// SPDX-License-Identifier: Apache-2.0
/** Pairs the calls of a history with their results. The order of the events is the order in time. */

import { type Datum, HistoryError, textOf } from './edn.ts';
import type { HistoryEvent } from './history-events.ts';
import type { Operation } from './operation.ts';

/** An operation, with where it is in the file. */
export interface RecordedOperation extends Operation {
  /** Empty in the history of a single register. */
  readonly key: string;
  readonly process: string;
  readonly line: number;
  /** Null when the outcome is unknown. */
  readonly endLine: number | null;
  /** Such as `read 3`. */
  readonly text: string;
}

/** What a file does not say about its events. */
export interface Conventions {
  /** The value of every key before its first write. */
  readonly initial: Datum;
  /** A failed `cas` without an error says that the value was not the expected one; otherwise it says nothing. */
  readonly isFailedCasMismatch: boolean;
}

type Kind = Exclude<Operation['kind'], 'mismatch'>;

const KINDS = new Map<string, Kind>([
  ['read', 'read'],
  ['get', 'read'],
  ['write', 'write'],
  ['put', 'write'],
  ['append', 'append'],
  ['cas', 'cas'],
]);

interface Call {
  readonly kind: Kind;
  readonly invoke: HistoryEvent;
  readonly start: number;
  result?: HistoryEvent;
  end: number;
}

const kindOf = ({ f, line }: HistoryEvent): Kind => {
  const kind = KINDS.get(f);
  if (kind !== undefined) return kind;
  throw new HistoryError(
    line,
    `unknown function ${f.slice(0, 40)}. Only registers and key-value stores can be checked: use ${[...KINDS.keys()].join(', ')}`,
  );
};

const callsOf = (events: readonly HistoryEvent[]): readonly Call[] => {
  const calls: Call[] = [];
  const open = new Map<string, Call>();
  for (const [index, event] of events.entries()) {
    const { process, type, f, line } = event;
    const call = open.get(process);
    if (type === 'invoke' && call !== undefined) {
      throw new HistoryError(
        line,
        `process ${process} invokes ${f} while its call of line ${call.invoke.line} is open. End that call with ok, fail or info, or give each concurrent client its own process`,
      );
    }
    if (type === 'invoke') {
      const end = Number.POSITIVE_INFINITY;
      const started = { kind: kindOf(event), invoke: event, start: index, end };
      open.set(process, started);
      calls.push(started);
    } else if (call?.invoke.f === f) {
      open.delete(process);
      if (type !== 'info') Object.assign(call, { result: event, end: index });
    } else if (type !== 'info') {
      throw new HistoryError(
        line,
        `process ${process} ends a ${f} that it has not invoked. The history must be complete and in the order of time`,
      );
    }
  }
  return calls;
};

const isPair = (datum: Datum | undefined): datum is readonly [Datum, Datum] =>
  Array.isArray(datum) && datum.length === 2;

/** Jepsen's tests of independent keys write every value as `[key value]`, also where a read is invoked. */
const hasKeysInValues = (calls: readonly Call[]): boolean =>
  calls.some(({ kind }) => kind === 'read' || kind === 'cas') &&
  calls.every(
    ({ kind, invoke: { key, value } }) =>
      key === undefined && isPair(value) && (kind !== 'cas' || isPair(value[1])),
  );

/** The key and value of a call: a read has its value in the result. */
const argumentsOf = (
  { kind, invoke, result }: Call,
  isKeyed: boolean,
): readonly [string, Datum] => {
  const { line, value } = kind === 'read' ? (result ?? invoke) : invoke;
  const keyOf = (event: HistoryEvent) =>
    isKeyed && isPair(event.value) ? event.value[0] : event.key;
  const [key = '', endKey = key] = [invoke, result ?? invoke]
    .map(keyOf)
    .map((each) => (each === undefined ? undefined : textOf(each)));
  if (endKey !== key)
    throw new HistoryError(
      result?.line ?? line,
      `the key is not that of the call in line ${invoke.line}. Give both the same key`,
    );
  if (value === undefined)
    throw new HistoryError(line, `the ${invoke.f} has no value. Add one; null or nil means absent`);
  if (!isKeyed) return [key, value];
  if (isPair(value)) return [key, value[1]];
  throw new HistoryError(line, 'the value has no key. Write it as [key value], like the others');
};

/**
 * Gives values as the checker compares them. The initial value must be the empty string, and appended text must
 * concatenate, so in a history with `append` all values are strings and stay as they are.
 */
const encoderOf = (calls: readonly Call[], initial: Datum) => {
  if (calls.some(({ kind }) => kind === 'append')) {
    return (datum: Datum, line: number): string => {
      if ((initial ?? '') !== '')
        throw new HistoryError(line, 'a history with append starts empty. Omit --initial');
      if (datum === null || typeof datum === 'string') return datum ?? '';
      throw new HistoryError(line, 'a history with append needs strings as values. Quote this one');
    };
  }
  // Clients of key-value stores often return the empty string for an absent key.
  const isEmptyAbsent =
    calls.some(({ invoke }) => invoke.f === 'get') &&
    !calls.some(({ kind, invoke }) => kind !== 'read' && [invoke.value].flat(2).includes(''));
  const first = textOf(initial);
  return (datum: Datum): string => {
    const text = textOf(isEmptyAbsent && datum === '' && initial === null ? null : datum);
    return text === first ? '' : text;
  };
};

/** Calls that say nothing, such as a failed write, are left out. @throws HistoryError */
export const operationsOf = (
  events: readonly HistoryEvent[],
  { initial, isFailedCasMismatch }: Conventions,
): readonly RecordedOperation[] => {
  const calls = callsOf(events);
  const [isKeyed, encode] = [hasKeysInValues(calls), encoderOf(calls, initial)];
  const counts = ({ kind, result }: Call): boolean =>
    result?.type === 'fail'
      ? kind === 'cas' && isFailedCasMismatch && !result.hasError
      : kind !== 'read' || result !== undefined;
  return calls.filter(counts).map((call) => {
    const { kind, invoke, result, start, end } = call;
    const { process, line, f } = invoke;
    const [key, value] = argumentsOf(call, isKeyed);
    const place = { key, process, line, endLine: result?.line ?? null, start, end };
    if (kind !== 'cas')
      return { ...place, kind, value: encode(value, line), text: `${f} ${textOf(value)}` };
    if (!isPair(value)) throw new HistoryError(line, 'cas needs two values. Write [expected new]');
    const isMismatch = result?.type === 'fail';
    return {
      ...place,
      kind: isMismatch ? 'mismatch' : 'cas',
      expected: encode(value[0], line),
      value: encode(value[1], line),
      text: `cas ${textOf(value[0])} to ${textOf(value[1])}${isMismatch ? ' (mismatch)' : ''}`,
    };
  });
};
