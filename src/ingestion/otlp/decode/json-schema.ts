// SPDX-License-Identifier: Apache-2.0
import type { SignalKind } from '../../../base/domain/telemetry/telemetry.ts';
import { type WantedKeys, wantedKeys } from './wanted-keys.ts';

/** How a JSON value is written on the wire; `hex` is the OTLP form of ids. */
export const KIND = {
  message: 0,
  string: 1,
  bytes: 2,
  hex: 3,
  bool: 4,
  enum: 5,
  int32: 6,
  uint32: 7,
  sint32: 8,
  int64: 9,
  uint64: 10,
  fixed64: 11,
  sfixed64: 12,
  fixed32: 13,
  double: 14,
} as const;

type ScalarKind = Exclude<keyof typeof KIND, 'message'>;

/** One field of a message. */
export interface JsonField {
  readonly key: string;
  readonly number: number;
  /** One of {@link KIND}. */
  readonly kind: number;
  /** What the value is made of, if it is a message. */
  readonly message: JsonMessage | null;
  readonly isRepeated: boolean;
  /** A bit of its own among the fields of its message, to notice a key that comes twice. */
  readonly bit: number;
}

/** The fields of a message by their lowerCamelCase key. Only this spelling is known. */
export class JsonMessage {
  /** Bytes that the length of such a message usually has. */
  readonly lengthBytes: number;
  /** The keys; the field of the key with id `i` is `fields[i]`, and there is none for 0. */
  keys: WantedKeys = wantedKeys([]);
  fields: readonly (JsonField | undefined)[] = [];

  constructor(lengthBytes: number) {
    this.lengthBytes = lengthBytes;
  }

  /** Says to its sender why a key is passed over; programs that keep the names of protobuf write `start_time`. */
  tellUnknown(key: string): string {
    const spelt = key.replaceAll(/_([a-z0-9])/g, (_, letter: string) => letter.toUpperCase());
    return spelt !== key && this.keys.names.includes(spelt)
      ? `the key \`${key}\` is not known: write \`${spelt}\``
      : `the key \`${key}\` is not known here`;
  }
}

type Row = readonly [
  key: string,
  number: number,
  kind: ScalarKind | JsonMessage,
  list?: 'list' | undefined,
];

const fill = (of: JsonMessage, rows: readonly Row[]): JsonMessage => {
  of.keys = wantedKeys(rows.map(([key]) => key));
  of.fields = [
    undefined,
    ...rows.map(([key, number, kind, list], index) => ({
      key,
      number,
      kind: kind instanceof JsonMessage ? KIND.message : KIND[kind],
      message: kind instanceof JsonMessage ? kind : null,
      isRepeated: list === 'list',
      bit: 1 << index,
    })),
  ];
  return of;
};

/** Attributes and their values are short, items are not, and lists of items are long. */
const SHORT = 1;
const ITEM = 2;
const LONG = 4;

const message = (lengthBytes: number, ...rows: Row[]): JsonMessage =>
  fill(new JsonMessage(lengthBytes), rows);

const anyValue = new JsonMessage(SHORT);
/** An attribute. */
export const KEY_VALUE = message(SHORT, ['key', 1, 'string'], ['value', 2, anyValue]);
fill(anyValue, [
  ['stringValue', 1, 'string'],
  ['boolValue', 2, 'bool'],
  ['intValue', 3, 'int64'],
  ['doubleValue', 4, 'double'],
  ['arrayValue', 5, message(SHORT, ['values', 1, anyValue, 'list'])],
  ['kvlistValue', 6, message(SHORT, ['values', 1, KEY_VALUE, 'list'])],
  ['bytesValue', 7, 'bytes'],
]);

const resource = message(ITEM, ['attributes', 1, KEY_VALUE, 'list']);
const scope = message(
  SHORT,
  ['name', 1, 'string'],
  ['version', 2, 'string'],
  ['attributes', 3, KEY_VALUE, 'list'],
);

const request = (resourceKey: string, scopeKey: string, [itemKey, item]: [string, JsonMessage]) =>
  message(LONG, [
    resourceKey,
    1,
    message(
      LONG,
      ['resource', 1, resource],
      [
        scopeKey,
        2,
        message(LONG, ['scope', 1, scope], [itemKey, 2, item, 'list'], ['schemaUrl', 3, 'string']),
        'list',
      ],
      ['schemaUrl', 3, 'string'],
    ),
    'list',
  ]);

const span = message(
  ITEM,
  ['traceId', 1, 'hex'],
  ['spanId', 2, 'hex'],
  ['traceState', 3, 'string'],
  ['parentSpanId', 4, 'hex'],
  ['name', 5, 'string'],
  ['kind', 6, 'enum'],
  ['startTimeUnixNano', 7, 'fixed64'],
  ['endTimeUnixNano', 8, 'fixed64'],
  ['attributes', 9, KEY_VALUE, 'list'],
  ['droppedAttributesCount', 10, 'uint32'],
  [
    'events',
    11,
    message(
      SHORT,
      ['timeUnixNano', 1, 'fixed64'],
      ['name', 2, 'string'],
      ['attributes', 3, KEY_VALUE, 'list'],
      ['droppedAttributesCount', 4, 'uint32'],
    ),
    'list',
  ],
  ['droppedEventsCount', 12, 'uint32'],
  [
    'links',
    13,
    message(
      SHORT,
      ['traceId', 1, 'hex'],
      ['spanId', 2, 'hex'],
      ['traceState', 3, 'string'],
      ['attributes', 4, KEY_VALUE, 'list'],
      ['droppedAttributesCount', 5, 'uint32'],
      ['flags', 6, 'fixed32'],
    ),
    'list',
  ],
  ['droppedLinksCount', 14, 'uint32'],
  ['status', 15, message(SHORT, ['message', 2, 'string'], ['code', 3, 'enum'])],
  ['flags', 16, 'fixed32'],
);

const exemplar = message(
  SHORT,
  ['timeUnixNano', 2, 'fixed64'],
  ['asDouble', 3, 'double'],
  ['spanId', 4, 'hex'],
  ['traceId', 5, 'hex'],
  ['asInt', 6, 'sfixed64'],
  ['filteredAttributes', 7, KEY_VALUE, 'list'],
);

const numberPoint = message(
  ITEM,
  ['startTimeUnixNano', 2, 'fixed64'],
  ['timeUnixNano', 3, 'fixed64'],
  ['asDouble', 4, 'double'],
  ['exemplars', 5, exemplar, 'list'],
  ['asInt', 6, 'sfixed64'],
  ['attributes', 7, KEY_VALUE, 'list'],
  ['flags', 8, 'uint32'],
);

const histogramPoint = message(
  ITEM,
  ['startTimeUnixNano', 2, 'fixed64'],
  ['timeUnixNano', 3, 'fixed64'],
  ['count', 4, 'fixed64'],
  ['sum', 5, 'double'],
  ['bucketCounts', 6, 'fixed64', 'list'],
  ['explicitBounds', 7, 'double', 'list'],
  ['exemplars', 8, exemplar, 'list'],
  ['attributes', 9, KEY_VALUE, 'list'],
  ['flags', 10, 'uint32'],
  ['min', 11, 'double'],
  ['max', 12, 'double'],
);

const buckets = message(SHORT, ['offset', 1, 'sint32'], ['bucketCounts', 2, 'uint64', 'list']);

const exponentialPoint = message(
  ITEM,
  ['attributes', 1, KEY_VALUE, 'list'],
  ['startTimeUnixNano', 2, 'fixed64'],
  ['timeUnixNano', 3, 'fixed64'],
  ['count', 4, 'fixed64'],
  ['sum', 5, 'double'],
  ['scale', 6, 'sint32'],
  ['zeroCount', 7, 'fixed64'],
  ['positive', 8, buckets],
  ['negative', 9, buckets],
  ['flags', 10, 'uint32'],
  ['exemplars', 11, exemplar, 'list'],
  ['min', 12, 'double'],
  ['max', 13, 'double'],
  ['zeroThreshold', 14, 'double'],
);

const summaryPoint = message(
  ITEM,
  ['startTimeUnixNano', 2, 'fixed64'],
  ['timeUnixNano', 3, 'fixed64'],
  ['count', 4, 'fixed64'],
  ['sum', 5, 'double'],
  ['quantileValues', 6, message(SHORT, ['quantile', 1, 'double'], ['value', 2, 'double']), 'list'],
  ['attributes', 7, KEY_VALUE, 'list'],
  ['flags', 8, 'uint32'],
);

const metric = message(
  ITEM,
  ['name', 1, 'string'],
  ['description', 2, 'string'],
  ['unit', 3, 'string'],
  ['gauge', 5, message(ITEM, ['dataPoints', 1, numberPoint, 'list'])],
  [
    'sum',
    7,
    message(
      ITEM,
      ['dataPoints', 1, numberPoint, 'list'],
      ['aggregationTemporality', 2, 'enum'],
      ['isMonotonic', 3, 'bool'],
    ),
  ],
  [
    'histogram',
    9,
    message(ITEM, ['dataPoints', 1, histogramPoint, 'list'], ['aggregationTemporality', 2, 'enum']),
  ],
  [
    'exponentialHistogram',
    10,
    message(
      ITEM,
      ['dataPoints', 1, exponentialPoint, 'list'],
      ['aggregationTemporality', 2, 'enum'],
    ),
  ],
  ['summary', 11, message(ITEM, ['dataPoints', 1, summaryPoint, 'list'])],
);

const logRecord = message(
  ITEM,
  ['timeUnixNano', 1, 'fixed64'],
  ['severityNumber', 2, 'enum'],
  ['severityText', 3, 'string'],
  ['body', 5, anyValue],
  ['attributes', 6, KEY_VALUE, 'list'],
  ['droppedAttributesCount', 7, 'uint32'],
  ['flags', 8, 'fixed32'],
  ['traceId', 9, 'hex'],
  ['spanId', 10, 'hex'],
  ['observedTimeUnixNano', 11, 'fixed64'],
  ['eventName', 12, 'string'],
);

/** The export requests of the three signals. Source: opentelemetry-proto, `opentelemetry/proto`. */
export const EXPORT_REQUESTS: Readonly<Record<SignalKind, JsonMessage>> = {
  traces: request('resourceSpans', 'scopeSpans', ['spans', span]),
  metrics: request('resourceMetrics', 'scopeMetrics', ['metrics', metric]),
  logs: request('resourceLogs', 'scopeLogs', ['logRecords', logRecord]),
};
