// SPDX-License-Identifier: Apache-2.0
// Walks rendered objects, and lists every way to get one field wrong. Pure.
import { Random } from '../../../../src/theory/series/random.ts';
import { BUILDS } from './applications.ts';
import { pick } from './draw.ts';

export interface Rendered {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string };
}

type Path = readonly (string | number)[];
type How = 'removed' | 'wrong value' | 'wrong unit' | 'swapped name';
type Variant = readonly [How, unknown];

/**
 * The kinds of field, by a pattern for `Kind.path`, and their weights. The first match counts. Most fields are labels and
 * the like, so an even draw would give few faults.
 */
const FIELDS = [
  ['object', /^\w+$/, 2],
  ['annotation', /^\w+\.metadata\.annotations/, 1.5],
  ['autoscaler or budget', /^(HorizontalPodAutoscaler|PodDisruptionBudget)\.spec/, 1],
  ['image', /\.image$/, 6],
  ['route', /^Ingress\.spec.*(host|path|name|Name|number)$/, 2],
  ['service', /^Service\.spec\.(selector|.*[pP]ort$)/, 3],
  ['reference', /(Ref\.(name|key)|configMap\.name|claimName|mountPath|serviceAccountName)$/, 3],
  ['setting', /^(ConfigMap|Secret)\.(data|stringData)|\.(env|envFrom|args)\b/, 7],
  ['probe or port', /Probe.*\.(path|port)$|containerPort$/, 2],
  ['resources', /\.resources\..*(cpu|memory)$/, 2],
  ['replicas', /\.replicas$/, 0.5],
  ['other', /^/, 1],
] as const;

export interface Mutation {
  readonly kind: string;
  readonly name: string;
  /** Empty: the whole object. */
  readonly path: Path;
  readonly field: (typeof FIELDS)[number][0];
  readonly how: How;
  readonly from?: unknown;
  readonly to?: unknown;
}

/** An object's identity, a claim's data, and what would make the node look for a registry. */
const KEPT =
  /^\w+\.(apiVersion|kind|metadata|metadata\.name)$|^PersistentVolumeClaim$|imagePullPolicy$/;
/** A rule without a host would take the requests of other cases. */
const NEVER_REMOVED = /^Ingress.*\.host$/;
const ADDRESS = /\d+\.\d+\.\d+\.\d+/;
const UNITS: Readonly<Record<string, string>> = { Mi: 'Gi', MB: 'kB', m: '', s: 'ms' };

interface Context {
  readonly random: Random;
  readonly names: readonly string[];
  /** The name of the field. */
  readonly key: string;
}

const ofNumber = (value: number, { key, random }: Context): Variant[] => {
  if (/seconds$/i.test(key))
    return [
      ['wrong value', 1],
      ['wrong unit', value * 1_000],
    ];
  if (/_MS$/.test(key)) return [['wrong unit', Math.ceil(value / 1_000)]];
  return [['wrong value', pick(random, [Math.floor(value / 10), value + 1])]];
};

const ofWord = (word: string, context: Context): Variant[] => {
  const { names, random } = context;
  if (/^\d+$/.test(word)) return ofNumber(Number(word), context).map(([how, to]) => [how, `${to}`]);
  const [, amount, unit = ''] = /^(\d+)(Mi|MB|m|s)$/.exec(word) ?? [];
  if (amount)
    return [
      ['wrong value', `${Math.ceil(Number(amount) / 10)}${unit}`],
      ['wrong unit', `${amount}${UNITS[unit]}`],
    ];
  const others = names.includes(word) ? names.filter((each) => each !== word) : [];
  return [
    ['wrong value', `${word}${pick(random, ['s', '2', '-old'])}`],
    ...(others.length > 0 ? [['swapped name', pick(random, others)] as const] : []),
  ];
};

/** The value in a line is its last word. */
const ofLine = (line: string, context: Context): Variant[] => {
  const [, before, word, after] = /^(.*?)([\w-]+)(\W*)$/.exec(line) ?? [];
  if (ADDRESS.test(line)) return [];
  if (word === undefined) return [['wrong value', `${line}v2`]];
  return ofWord(word, context).map(([how, to]) => [how, `${before}${to}${after}`]);
};

const variantsOf = (value: unknown, context: Context): Variant[] => {
  if (typeof value === 'boolean') return [['wrong value', !value]];
  if (typeof value === 'number') return ofNumber(value, context);
  if (typeof value !== 'string') return [];
  if (Object.hasOwn(BUILDS, value))
    return [...Object.keys(BUILDS), `${value}-rc`].map((to) => ['wrong value', to]);
  const lines = value.split('\n');
  return lines.flatMap((line, index): Variant[] => [
    ...ofLine(line, context).map(
      ([how, to]): Variant => [how, lines.with(index, `${to}`).join('\n')],
    ),
    ...(lines.length > 1 ? [['removed', lines.toSpliced(index, 1).join('\n')] as const] : []),
  ]);
};

const walk = (value: unknown, path: Path = []): (readonly [Path, unknown])[] => [
  [path, value],
  ...Object.entries(typeof value === 'object' ? (value ?? {}) : {}).flatMap(([key, each]) =>
    walk(each, [...path, Array.isArray(value) ? Number(key) : key]),
  ),
];

const shuffled = <T>(items: readonly T[], random: Random, weightOf: (item: T) => number): T[] =>
  items
    .map((item) => ({ item, rank: -Math.log(1 - random.uniform()) / weightOf(item) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item);

/** Returns all mutations in the order of their draw. A case takes the first that the API server accepts. */
export const drawMutations = (objects: readonly Rendered[], seed: number): Mutation[] => {
  const random = new Random(seed);
  const names = [...new Set(objects.map(({ metadata }) => metadata.name))];
  const all = objects.flatMap((object) =>
    walk(object).flatMap(([path, from]): Mutation[] => {
      const { kind, metadata } = object;
      const text = [kind, ...path].join('.');
      if (KEPT.test(text)) return [];
      const field = FIELDS.find(([, pattern]) => pattern.test(text))?.[0] ?? 'other';
      const variants = variantsOf(from, { random, names, key: `${path.at(-1)}` });
      if (!NEVER_REMOVED.test(text)) variants.push(['removed', undefined]);
      return variants
        .filter(([, to]) => to !== from)
        .map(([how, to]) => ({ kind, name: metadata.name, path, field, how, from, to }));
    }),
  );
  // A removed field often has a default that works.
  return shuffled(FIELDS, random, ([, , weight]) => weight).flatMap(([name]) =>
    shuffled(
      all.filter(({ field }) => field === name),
      random,
      ({ how }) => (how === 'removed' ? 0.5 : 1),
    ),
  );
};

/** Returns a copy in which the field is replaced, or removed if `change` returns undefined. */
export const edited = <T>(value: T, [key, ...rest]: Path, change: (old: never) => unknown): T => {
  if (key === undefined) return change(value as never) as T;
  const { [key]: old, ...others } = (value ?? {}) as Record<string, unknown>;
  const next = edited(old, rest, change);
  if (Array.isArray(value))
    return value.with(Number(key), next).filter((each) => each !== undefined) as T;
  return (next === undefined ? others : { ...value, [key]: next }) as T;
};

export const isMutated = ({ kind, name }: Mutation, object: Rendered): boolean =>
  object.kind === kind && object.metadata.name === name;

export const mutated = (objects: readonly Rendered[], mutation: Mutation): readonly Rendered[] =>
  edited(
    objects,
    [objects.findIndex((each) => isMutated(mutation, each)), ...mutation.path],
    () => mutation.to,
  );
