// SPDX-License-Identifier: Apache-2.0
/** Reads the events of a history from EDN, JSON or a Jepsen log. The content decides which, not the file's name. */
import {
  type Datum,
  EdnReader,
  endOfString,
  HistoryError,
  MAX_DEPTH,
  numberOf,
  textOf,
} from './edn.ts';

const TYPES = ['invoke', 'ok', 'fail', 'info'] as const;

/** A client's call, or its result. */
export interface HistoryEvent {
  readonly line: number;
  readonly process: string;
  readonly type: (typeof TYPES)[number];
  readonly f: string;
  readonly key: Datum | undefined;
  readonly value: Datum | undefined;
  readonly time: number | undefined;
  /** It names an error, such as a refused connection. */
  readonly hasError: boolean;
}

/** The events of a file, in its order. */
export interface HistoryEvents {
  readonly format: 'edn' | 'json' | 'log';
  readonly events: readonly HistoryEvent[];
}

type Records = Iterable<readonly [line: number, datum: Datum]>;

const jsonOf = (text: string, line: number): Datum => {
  // Only a long number needs the reviver, which is slow.
  const exact = (_: string, value: unknown, context?: { source?: string }) =>
    typeof value === 'number' ? numberOf(context?.source ?? String(value)) : value;
  try {
    return JSON.parse(text, /\d{16}/.test(text) ? exact : undefined);
  } catch (error) {
    const why = (error as Error).message.replace(/ in JSON at .*/s, '');
    throw new HistoryError(line, `not valid JSON (${why}). Write one object for each event`);
  }
};

/** The offset after the object that begins at one; the end of its line if it is none, or is not closed. */
const endOfObject = (text: string, from: number, line: number): number => {
  let depth = 0;
  for (let at = from; at < text.length && text[from] === '{'; at += 1) {
    const next = text.charAt(at);
    if (next === '"') at = endOfString(text, at);
    if (at < 0) break;
    depth += Number('{['.includes(next)) - Number('}]'.includes(next));
    if (depth === 0) return at + 1;
    if (depth > MAX_DEPTH)
      throw new HistoryError(line, 'an object is not closed, or is nested too deep. Correct it');
  }
  return `${text}\n`.indexOf('\n', from);
};

/** Objects one after the other, or in an array. */
function* jsonRecords(text: string): Records {
  let [line, openArrays] = [1, 0];
  for (let at = 0; at < text.length;) {
    const next = text.charAt(at);
    const isBetween = /[\s,[\]]/.test(next);
    const piece = isBetween ? next : text.slice(at, endOfObject(text, at, line));
    if (!isBetween) yield [line, jsonOf(piece, line)];
    openArrays += Number(next === '[') - Number(next === ']');
    line += piece.split('\n').length - 1;
    at += piece.length;
  }
  if (openArrays !== 0)
    throw new HistoryError(
      line,
      'the array is not closed once. If the file is truncated, export it again',
    );
}

const LOG_EVENT = /(?:^|\s)(\d+)\s+:(invoke|ok|fail|info)\s+:(\S+)\s+(\S.*)/;
/** How an event begins in `jepsen.log` and in `history.txt`. */
const LOG_EVENT_START =
  /(?:^|jepsen\.(?:util|print)\s(?:- )?)\d+(?:\t|\s+:|$)|\d\s+:(?:invoke|ok)\s+:/;

/** Other lines of a log are skipped, but not an event that is damaged. */
function* logRecords(text: string): Records {
  for (const [index, content] of text.split('\n').entries()) {
    const [, process, type = '', f = '', rest = ''] = LOG_EVENT.exec(content) ?? [];
    if (process !== undefined) {
      const reader = new EdnReader(rest, index + 1);
      const value = type === 'info' ? null : reader.read();
      const error = rest.startsWith(':') || reader.peek() !== '';
      yield [index + 1, { process: numberOf(process), type, f, value, error }];
    } else if (LOG_EVENT_START.test(content.trimEnd())) {
      throw new HistoryError(index + 1, 'an event is incomplete. Write it as: 0 :invoke :write 3');
    }
  }
}

const nameOf = (datum: Datum | undefined): string =>
  typeof datum === 'string' ? datum.replace(/^:/, '') : textOf(datum ?? null);

const eventOf = (line: number, datum: Datum): readonly HistoryEvent[] => {
  const fields: Readonly<Record<string, Datum>> = Object(datum);
  const { process, type: typeName, f, key, value, time, error } = fields;
  // The nemesis injects faults and is no client.
  if (nameOf(process) === 'nemesis') return [];
  const missing = ['process', 'type', 'f'].find((name) => (fields[name] ?? null) === null);
  if (missing !== undefined)
    throw new HistoryError(
      line,
      `the event has no ${missing}. Each needs process, type, f and value`,
    );
  const type = TYPES.find((each) => each === nameOf(typeName));
  if (type === undefined)
    throw new HistoryError(
      line,
      `unknown type ${nameOf(typeName).slice(0, 40)}. Use ${TYPES.join(', ')}`,
    );
  return [
    {
      line,
      process: nameOf(process),
      type,
      f: nameOf(f),
      key,
      value,
      time: typeof time === 'number' || typeof time === 'bigint' ? Number(time) : undefined,
      hasError: Boolean(error),
    },
  ];
};

const formatOf = (text: string): HistoryEvents['format'] => {
  if (/^[\s[]*\{\s*"/.test(text)) return 'json';
  const isEdn = /^[\s[(]*(?:[{;]|#[\w.]*[{_]|[\])]\s*$)/.test(text);
  return isEdn ? 'edn' : 'log';
};

/** @throws HistoryError */
export const eventsOf = (content: string): HistoryEvents => {
  const text = content.replaceAll(/\r\n?/g, '\n');
  const format = formatOf(text);
  const read = { json: jsonRecords, log: logRecords, edn: () => new EdnReader(text).records() };
  const events: HistoryEvent[] = [];
  for (const [line, datum] of read[format](text)) events.push(...eventOf(line, datum));
  return { format, events };
};
