// SPDX-License-Identifier: Apache-2.0
/**
 * What an expression may read. A schema decides how a value enters (JSON has one kind of number, CEL
 * has two), what the checker knows, and how large a value can be, from which the cost is bounded.
 */
export type Schema = Scalar | Text | List | Mapping | Structure;

/** A value without parts. */
export interface Scalar {
  readonly kind: ScalarKind;
  /** The API server leaves the field out when it is 0 or false, so an absent one reads as that. */
  readonly isOmittedWhenZero?: true;
  /** A part of a whole, from 0 to 1: who compares it with more means percent. */
  readonly isShare?: true;
}

/**
 * - `int`: a whole number; `double`: any number, as metrics are. Without the schema a metric that
 *   happens to be 2 would change its type between two samples.
 * - `quantity`: `256Mi`, `500m`. It compares only through `quantity()`, since as text 1Gi < 256Mi.
 * - `intOrString`: a whole number or text, as it is found.
 * - `json`: nothing is known; its numbers are doubles.
 * - `uint`, `null`, `type`, `dyn` and `never` only arise within expressions.
 */
export type ScalarKind =
  | 'bool'
  | 'int'
  | 'double'
  | 'timestamp'
  | 'duration'
  | 'quantity'
  | 'intOrString'
  | 'json'
  | 'uint'
  | 'null'
  | 'type'
  | 'dyn'
  | 'never';

/** Text, or bytes, of at most `maxLength` characters; a longer one is a fault when it is read. */
export interface Text {
  readonly kind: 'string' | 'bytes';
  readonly maxLength: number;
  /** It may be shown even where it belongs to a private variable, as a name or a label may; see `privacy.ts`. */
  readonly isPublic?: true;
}

/** A list of at most `maxItems`; a longer one is a fault when it is read. */
export interface List {
  readonly kind: 'list';
  readonly element: Schema;
  readonly maxItems: number;
}

/** Values by free keys, such as labels; at most `maxItems` of them. */
export interface Mapping {
  readonly kind: 'map';
  readonly key: Schema;
  readonly value: Schema;
  readonly maxItems: number;
}

/** An object with known fields. */
export interface Structure {
  readonly kind: 'object';
  /** What a message calls it, for example `PodSpec`. */
  readonly name: string;
  readonly fields: Readonly<Record<string, Schema>>;
  /**
   * Fields beside these. Without it there are none, and another name is a typo. `any`: they are `json`.
   * `indexed`: so they are when they are read as `a['b']`; as `a.b` they are a typo.
   */
  readonly others?: 'any' | 'indexed';
}

/** The variables of an expression, by name. */
export type Variables = Readonly<Record<string, Schema>>;

/** What is assumed of a value that no schema describes; more is a fault when it is read. */
export const JSON_LIMITS = { maxItems: 100, maxLength: 1024 } as const;

/** Nothing is known of the value, but that it came from JSON. */
export const JSON_VALUE: Schema = { kind: 'json' };

/** Nothing is known of the value. */
export const DYN: Schema = { kind: 'dyn' };

/** Says whether only the value itself will show what it is. */
export const isDynamic = ({ kind }: Schema): boolean =>
  kind === 'json' || kind === 'dyn' || kind === 'intOrString' || kind === 'never';

/** Names a schema for a person: `list of Pod`, `int`. */
export const nameOf = (schema: Schema): string => {
  switch (schema.kind) {
    case 'list':
      return `list of ${nameOf(schema.element)}`;
    case 'map':
      return `map of ${nameOf(schema.value)}`;
    case 'object':
      return schema.name;
    case 'json':
    case 'dyn':
      return 'value of unknown type';
    case 'never':
      return 'nothing';
    default:
      return schema.kind;
  }
};

/** The one schema that covers both, which is `dyn` when they have nothing in common. */
export const join = (a: Schema, b: Schema): Schema => {
  if (a === b || b.kind === 'never') return a;
  if (a.kind === 'never') return b;
  if (a.kind === 'list' && b.kind === 'list') {
    const maxItems = Math.max(a.maxItems, b.maxItems);
    return { kind: 'list', element: join(a.element, b.element), maxItems };
  }
  if (a.kind === 'map' && b.kind === 'map') {
    const maxItems = Math.max(a.maxItems, b.maxItems);
    return { kind: 'map', key: join(a.key, b.key), value: join(a.value, b.value), maxItems };
  }
  if ('maxLength' in a && 'maxLength' in b && a.kind === b.kind) {
    return a.maxLength >= b.maxLength ? a : b;
  }
  if (a.kind === b.kind && a.kind !== 'object') return a;
  return DYN;
};
