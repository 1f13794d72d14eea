// SPDX-License-Identifier: Apache-2.0
/**
 * Values enter by their schema, and only as far as an expression looks: an object is a view of its JSON.
 *
 * Every list and map of an evaluation is one of the classes here. They count each element that a function of the
 * package visits, which bounds `==`, `in`, `join` and `format` however deeply values are nested or shared.
 */
import { type CelValue, celList, celMap, celUint } from '@bufbuild/cel';
import { bytesOf, FAULT_BYTES, TIME_BYTES } from './bytes.ts';
import { celCall } from './functions.ts';
import { ELEMENT_BYTES, type Meter } from './meter.ts';
import { Between, Failure, fault, Missing, type Outcome, valueOrThrow } from './outcome.ts';
import { JSON_LIMITS, JSON_VALUE, nameOf, type Schema } from './schema.ts';

type Json = Readonly<Record<string, unknown>>;

/** How one variable is read. */
export interface Source {
  readonly meter: Meter;
  /** Its text is never quoted in a fault. */
  readonly isPrivate: boolean;
}

/** Listing the keys of an object, for each. */
const KEY_BYTES = 8;

/** That of a label, with its prefix. */
const LONGEST_KEY = 317;

const visited = (outcome: Outcome, meter: Meter): CelValue => {
  const value = valueOrThrow(outcome);
  meter.charge(ELEMENT_BYTES + bytesOf(value));
  return value;
};

const keysOf = (raw: Json, meter: Meter): readonly string[] => {
  const keys = Object.keys(raw);
  meter.charge(KEY_BYTES * keys.length);
  return keys;
};

/** The package knows its maps and lists by a symbol, which each of them carries. */
const markOf = (sample: object): symbol => Object.getOwnPropertySymbols(sample)[0] as symbol;

const isRecord = (raw: unknown): raw is Json =>
  typeof raw === 'object' && raw !== null && !Array.isArray(raw) && !(raw instanceof Date);

/** Fields by name. To functions of the package it is a map, which throws where telemetry is missing. */
export class Fields {
  readonly #raw: Json;
  readonly #schema: Schema;
  readonly #path: string;
  readonly #source: Source;

  constructor(raw: Json, schema: Schema, path: string, source: Source) {
    this.#raw = raw;
    this.#schema = schema;
    this.#path = path;
    this.#source = source;
  }

  /** What an explanation calls it: its name, or its path where the name is private text, as that of a variable is. */
  get label(): string {
    const named = isRecord(this.#raw['metadata']) ? this.#raw['metadata'] : this.#raw;
    const { isPrivate } = this.#source;
    const isResource = this.#schemaOf('metadata').kind === 'object';
    const isShown = !isPrivate || isResource || 'isPublic' in this.#schemaOf('name');
    const { name } = named;
    if (isShown && typeof name === 'string' && name !== '') return name.slice(0, 253);
    return isPrivate ? this.#path : 'an object';
  }

  /** Reads a field as an expression does, `a.b` or `a['b']`. */
  read(name: unknown): Outcome {
    const schema = this.#schemaOf(name);
    if (typeof name === 'string' && this.has(name)) {
      return toValue(this.#raw[name], schema, `${this.#path}.${name}`, this.#source);
    }
    // A rule can compute a key of megabytes, and the message outlives the evaluation.
    const key = String(name).slice(0, LONGEST_KEY);
    const path = `${this.#path}.${key}`;
    const question = this.#schema.kind === 'object' ? `has(${path})` : `'${key}' in ${this.#path}`;
    return (
      omitted(schema, path, this.#source) ??
      fault(`\`${path}\` is not set: check \`${question}\` first`)
    );
  }

  /** Only own fields count: `constructor` is none. A field that is stale is there. */
  has(name: unknown): boolean {
    if (typeof name !== 'string' || !Object.hasOwn(this.#raw, name)) return false;
    const value = this.#raw[name];
    return value !== undefined && (value !== null || this.#schema.kind === 'json');
  }

  get size(): number {
    return [...this.entries()].length;
  }

  get(name: unknown): CelValue | undefined {
    return this.has(name) ? visited(this.read(name), this.#source.meter) : undefined;
  }

  *keys(): IterableIterator<string> {
    for (const name of keysOf(this.#raw, this.#source.meter)) if (this.has(name)) yield name;
  }

  *entries(): IterableIterator<[string, CelValue]> {
    for (const name of this.keys()) {
      this.#source.meter.charge(name.length);
      yield [name, visited(this.read(name), this.#source.meter)];
    }
  }

  [Symbol.iterator](): IterableIterator<[string, CelValue]> {
    return this.entries();
  }

  #schemaOf(name: unknown): Schema {
    const schema = this.#schema;
    if (schema.kind === 'map') return schema.value;
    const isKnown = schema.kind === 'object' && typeof name === 'string';
    return isKnown && Object.hasOwn(schema.fields, name)
      ? (schema.fields[name] as Schema)
      : JSON_VALUE;
  }
}

/** Elements in order, each of which may be missing for itself. To the package it is a list. */
export class Items {
  readonly outcomes: readonly Outcome[];
  readonly #meter: Meter;

  constructor(outcomes: readonly Outcome[], meter: Meter) {
    this.outcomes = outcomes;
    this.#meter = meter;
  }

  /** `this + other`. */
  concat(other: Items): CelValue {
    this.#meter.charge(ELEMENT_BYTES * (this.size + other.size));
    return listOf(this.outcomes.concat(other.outcomes), this.#meter);
  }

  get size(): number {
    return this.outcomes.length;
  }

  get(index: number): CelValue | undefined {
    const outcome = this.outcomes[index];
    return outcome === undefined ? undefined : visited(outcome, this.#meter);
  }

  *values(): IterableIterator<CelValue> {
    for (const outcome of this.outcomes) yield visited(outcome, this.#meter);
  }

  [Symbol.iterator](): IterableIterator<CelValue> {
    return this.values();
  }
}

Object.defineProperty(Fields.prototype, markOf(celMap(new Map())), { value: true });
Object.defineProperty(Items.prototype, markOf(celList([])), { value: true });

const asCel = (view: Fields | Items): CelValue => view as unknown as CelValue;

/** Makes a list. */
export const listOf = (outcomes: readonly Outcome[], meter: Meter): CelValue =>
  asCel(new Items(outcomes, meter));

type Key = bigint | string | boolean;

/** The entries of a map that an expression builds. */
class Entries extends Map<Key, CelValue> {
  readonly #meter: Meter;

  constructor(entries: Iterable<readonly [Key, CelValue]>, meter: Meter) {
    super(entries);
    this.#meter = meter;
  }

  override get(key: Key): CelValue | undefined {
    const value = super.get(key);
    return value === undefined ? undefined : visited(value, this.#meter);
  }

  override keys(): MapIterator<Key> {
    this.#meter.charge(KEY_BYTES * this.size);
    return super.keys();
  }

  override entries(): MapIterator<[Key, CelValue]> {
    for (const entry of super.entries()) for (const each of entry) visited(each, this.#meter);
    return super.entries();
  }
}

/** Makes a map. */
export const mapOf = (entries: Iterable<readonly [Key, CelValue]>, meter: Meter): CelValue =>
  celMap(new Entries(entries, meter));

/** Go leaves empty lists and maps out, and some numbers that are 0: they are not unset, but empty. */
const omitted = (schema: Schema, path: string, source: Source): Outcome | undefined => {
  if (schema.kind === 'list') return listOf([], source.meter);
  if (schema.kind === 'map') return asCel(new Fields({}, schema, path, source));
  if (!('isOmittedWhenZero' in schema)) return undefined;
  return schema.kind === 'bool' ? false : 0n;
};

const written = (raw: unknown, { isPrivate }: Source): string => {
  if (typeof raw === 'string') return isPrivate ? 'text' : JSON.stringify(raw.slice(0, 60));
  if (typeof raw === 'object' && raw !== null) return Array.isArray(raw) ? 'a list' : 'an object';
  return typeof raw === 'function' ? typeof raw : String(raw);
};

const wholeNumber = (raw: unknown): bigint | undefined => {
  if (typeof raw === 'bigint') return BigInt.asIntN(64, raw) === raw ? raw : undefined;
  return Number.isSafeInteger(raw) ? BigInt(raw as number) : undefined;
};

const time = (
  kind: 'timestamp' | 'duration',
  raw: unknown,
  source: Source,
): Outcome | undefined => {
  const text = raw instanceof Date && !Number.isNaN(raw.getTime()) ? raw.toISOString() : raw;
  if (typeof text !== 'string') return undefined;
  source.meter.charge(TIME_BYTES + text.length);
  const outcome = celCall(kind, [text]);
  if (!(outcome instanceof Failure)) return outcome;
  source.meter.charge(FAULT_BYTES);
  return source.isPrivate ? undefined : outcome;
};

/** A value without parts; `undefined` when it is not what the schema says. */
const scalar = (raw: unknown, schema: Schema, source: Source): Outcome | undefined => {
  switch (schema.kind) {
    case 'int':
      return wholeNumber(raw);
    case 'double':
      return typeof raw === 'number' ? raw : undefined;
    case 'bool':
      return typeof raw === 'boolean' ? raw : undefined;
    case 'timestamp':
    case 'duration':
      return time(schema.kind, raw, source);
    case 'quantity':
    case 'intOrString':
      return typeof raw === 'string' ? raw : wholeNumber(raw);
    case 'bytes':
      return raw instanceof Uint8Array ? raw : undefined;
    case 'uint':
      return typeof raw === 'bigint' && BigInt.asUintN(64, raw) === raw ? celUint(raw) : undefined;
    case 'null':
      return raw === null ? null : undefined;
    default:
      return undefined;
  }
};

const limited = (length: number, most: number, path: string): Failure | undefined =>
  length > most
    ? fault(`\`${path}\` has a length of ${length}, and expressions read at most ${most}`)
    : undefined;

const textOf = (raw: string, schema: Schema, path: string): Outcome =>
  limited(raw.length, 'maxLength' in schema ? schema.maxLength : JSON_LIMITS.maxLength, path) ??
  raw;

const itemsOf = (
  raw: readonly unknown[],
  schema: Schema,
  path: string,
  source: Source,
): Outcome => {
  const { element, maxItems } =
    schema.kind === 'list' ? schema : { element: JSON_VALUE, maxItems: JSON_LIMITS.maxItems };
  const tooMany = limited(raw.length, maxItems, path);
  if (tooMany !== undefined) return tooMany;
  source.meter.charge(ELEMENT_BYTES * raw.length);
  const outcomes = raw.map((each, index) => toValue(each, element, `${path}[${index}]`, source));
  return listOf(outcomes, source.meter);
};

const fieldsOf = (raw: Json, schema: Schema, path: string, source: Source): Outcome => {
  const most = schema.kind === 'map' ? schema.maxItems : JSON_LIMITS.maxItems;
  const isCounted = schema.kind !== 'object';
  const tooMany = isCounted ? limited(keysOf(raw, source.meter).length, most, path) : undefined;
  return tooMany ?? asCel(new Fields(raw, schema, path, source));
};

/** Parts of JSON that no schema describes; a number there is a double, whatever it happens to be. */
const jsonOf = (raw: unknown, path: string, source: Source): Outcome | undefined => {
  if (raw === null || typeof raw === 'boolean' || typeof raw === 'number') return raw;
  if (typeof raw === 'bigint') return wholeNumber(raw);
  if (typeof raw === 'string') return textOf(raw, JSON_VALUE, path);
  if (Array.isArray(raw)) return itemsOf(raw, JSON_VALUE, path, source);
  return isRecord(raw) ? fieldsOf(raw, JSON_VALUE, path, source) : undefined;
};

const convert = (
  raw: unknown,
  schema: Schema,
  path: string,
  source: Source,
): Outcome | undefined => {
  switch (schema.kind) {
    case 'json':
    case 'dyn':
      return jsonOf(raw, path, source);
    case 'string':
      return typeof raw === 'string' ? textOf(raw, schema, path) : undefined;
    case 'list':
      return Array.isArray(raw) ? itemsOf(raw, schema, path, source) : undefined;
    case 'map':
    case 'object':
      return isRecord(raw) ? fieldsOf(raw, schema, path, source) : undefined;
    default:
      return scalar(raw, schema, source);
  }
};

/** What JSON, and tests of a rule, have for a kind that people would write as `300Mi` or as seconds. */
const LIKE: Readonly<Partial<Record<Schema['kind'], string>>> = {
  double: ', which is a plain number such as 1048576',
  duration: ", which is text such as '300ms'",
};

/**
 * Makes a CEL value of JSON.
 * @param path what messages call it
 */
export const toValue = (raw: unknown, schema: Schema, path: string, source: Source): Outcome => {
  if (raw instanceof Missing) {
    const ends = raw.ends.map((end) => toValue(end, schema, path, source));
    return ends.length > 0 ? new Between(raw.what, ends) : new Failure([raw.what]);
  }
  const value = convert(raw, schema, path, source);
  return value === undefined
    ? fault(
        `\`${path}\` is ${written(raw, source)}, not ${nameOf(schema)}${LIKE[schema.kind] ?? ''}`,
      )
    : value;
};
