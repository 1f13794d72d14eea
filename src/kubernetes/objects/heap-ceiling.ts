// SPDX-License-Identifier: Apache-2.0
/** Finds the ceiling that a container's manifest sets for its heap or cache, by the rules of each program. */
import {
  HEAP_RUNTIMES,
  type HeapCeiling,
  type HeapRuntime,
  type StoreSetting,
} from '../../base/domain/cluster/heap-ceiling.ts';
import { EXPECTED_MEMORY } from '../../base/domain/cluster/marks.ts';
import { parseQuantity } from '../../base/domain/text/quantity-text.ts';
import { type ContainerSettings, containerSettings, wordsOf } from './container-settings.ts';
import { at, textAt } from './raw-json.ts';

type Setting = HeapCeiling['setting'];
type Reader = (settings: ContainerSettings, limitBytes: number) => HeapCeiling | null;

const ceiling = (setting: Setting, bytes: number): HeapCeiling | null =>
  bytes > 0 ? { setting, bytes: Math.round(bytes) } : null;

/** A number with an optional K, M, G or T, all of them powers of 1024; NaN without a match. */
const sizeOf = (match: RegExpExecArray | null | undefined): number =>
  Number(match?.[1]) * 1_024 ** ' KMGT'.indexOf(match?.[2]?.toUpperCase() || ' ');

/** Of several options, the last one counts. */
const last = (words: readonly string[], option: RegExp): number =>
  sizeOf(option.exec(words.findLast((word) => option.test(word)) ?? ''));

const go: Reader = ({ variables }) =>
  ceiling('GOMEMLIMIT', sizeOf(/^(\d+)(?:([KMGT])iB|B)?$/.exec(variables.get('GOMEMLIMIT') ?? '')));

/** Variables that start scripts pass to `java`, such as JAVA_OPTS, ES_JAVA_OPTS, CATALINA_OPTS and KAFKA_HEAP_OPTS. */
const SCRIPT_OPTIONS = /(?:^|_)(?:JAVA|JVM|HEAP|CATALINA)_(?:\w+_)?(?:OPTS|OPTIONS|ARGS|FLAGS)/;
const JVM_VARIABLES = ['JAVA_TOOL_OPTIONS', 'JDK_JAVA_OPTIONS', '_JAVA_OPTIONS'];

/** The options of the JVM, in rising order of precedence. */
const jvmOptions = ({ variables, words }: ContainerSettings): readonly string[] => {
  const [tool = [], launcher = [], overriding = []] = JVM_VARIABLES.map((name) =>
    wordsOf(variables.get(name)),
  );
  const java = words.findLastIndex((word) => /(?:^|\/)java$/.test(word));
  // If the manifest runs `java` itself, no script adds anything. Scripts append the specific variable to the general one.
  const ofScript = [...(java < 0 ? variables.keys() : [])]
    .filter((name) => SCRIPT_OPTIONS.test(name) && !JVM_VARIABLES.includes(name))
    .toSorted((a, b) => a.length - b.length)
    .flatMap((name) => wordsOf(variables.get(name)));
  // What follows the JAR file goes to the application.
  const jar = words.indexOf('-jar', java + 1);
  const line = words.slice(java + 1, jar < 0 ? undefined : firstOperand(words, jar));
  return [...tool, ...launcher, ...ofScript, ...line, ...overriding];
};

const firstOperand = (words: readonly string[], from: number): number | undefined => {
  const index = words.findIndex((word, i) => i > from && !word.startsWith('-'));
  return index < 0 ? undefined : index;
};

const jvm: Reader = (settings, limitBytes) => {
  const options = jvmOptions(settings);
  const ramBytes = last(options, /^-XX:MaxRAM=(\d+)([kmgt]?)$/i) || limitBytes;
  return (
    ceiling('-Xmx', last(options, /^(?:-Xmx|-XX:MaxHeapSize=)(\d+)([kmgt]?)$/i)) ??
    ceiling('MaxRAMPercentage', (ramBytes * last(options, /^-XX:MaxRAMPercentage=([\d.]+)$/)) / 100)
  );
};

const node: Reader = ({ variables, words }, limitBytes) => {
  const options = wordsOf(
    [variables.get('NODE_OPTIONS') ?? '', ...words]
      .join(' ')
      .replaceAll('_', '-')
      .replaceAll(/(?<=-size|-percentage) (?=\d)/g, '='),
  );
  const percent = last(options, /^--max-old-space-size-percentage=([\d.]+)$/);
  const bytes = 2 ** 20 * last(options, /^--max-old-space-size=(\d+)$/);
  return ceiling('--max-old-space-size', (limitBytes * percent) / 100 || bytes);
};

const dotnet: Reader = ({ variables }, limitBytes) => {
  const hex = (name: string): number => {
    const text = variables.get(`DOTNET_${name}`) ?? variables.get(`COMPlus_${name}`) ?? '';
    return /^(?:0x)?[\da-f]+$/i.test(text) ? Number.parseInt(text, 16) : Number.NaN;
  };
  const percent = hex('GCHeapHardLimitPercent');
  return ceiling('GCHeapHardLimit', hex('GCHeapHardLimit') || (limitBytes * percent) / 100);
};

const SIZE = /[\s=:"'\\]{0,16}(\d+(?:\.\d+)?|\.\d+)(?: ?([kmgt]i?b?|b|%))?(?![\w.])/;

const STORES = Object.entries<HeapRuntime>(HEAP_RUNTIMES).flatMap(([setting, { store }]) => {
  if (store === undefined) return [];
  const pattern = new RegExp(`(?<![a-z\\d])(?:${store.name.source})${SIZE.source}`, 'g');
  return [{ ...store, pattern, setting: setting as Setting }];
});

const storeBytes = (
  { unitBytes = 1, decimalUnits }: StoreSetting,
  [, digits, unit]: RegExpExecArray,
  limitBytes: number,
): number => {
  const count = Number(digits);
  if (unit === '%') return (count * limitBytes) / 100;
  // Less than one byte means a fraction of the memory.
  if (unit === undefined) return count * (count * unitBytes < 1 ? limitBytes : unitBytes);
  return count * (decimalUnits?.test(unit) ? 1_000 : 1_024) ** 'bkmgt'.indexOf(unit.charAt(0));
};

/**
 * Images and charts pass a size as an option, a variable, a list of options in a variable, or a line of configuration
 * in a variable or a script. So all of that is searched as one text, in which the last match counts.
 */
const stores = (
  container: unknown,
  { variables, words }: ContainerSettings,
  limitBytes: number,
): readonly HeapCeiling[] => {
  const line = words.join(' ');
  const identity =
    `${textAt(container, 'name')} ${textAt(container, 'image')} ${line}`.toLowerCase();
  const text = [...[...variables].map((pair) => pair.join('=')), line]
    .join(';')
    .toLowerCase()
    .replaceAll('_', '-');
  return STORES.filter(({ program = '' }) => identity.includes(program)).flatMap((store) => {
    const match = [...text.matchAll(store.pattern)].at(-1);
    return (match && ceiling(store.setting, storeBytes(store, match, limitBytes))) ?? [];
  });
};

/** Reads all ceilings of a container that is not trimmed, the highest first. */
export const declaredCeilings = (
  container: unknown,
  spec: unknown,
  limitBytes: number,
): readonly HeapCeiling[] => {
  const settings = containerSettings(container, spec);
  return [go, jvm, node, dotnet]
    .flatMap((read) => read(settings, limitBytes) ?? [])
    .concat(stores(container, settings, limitBytes))
    .toSorted((a, b) => b.bytes - a.bytes);
};

/** The member in which a trimmed container keeps its ceiling, in place of its environment and command line. */
const KEPT_CEILING = 'heapCeiling';

const kept = (container: unknown): HeapCeiling | null => {
  const [setting, bytes] = ['setting', 'bytes'].map((name) => at(container, KEPT_CEILING, name));
  return Object.hasOwn(HEAP_RUNTIMES, String(setting)) && typeof bytes === 'number'
    ? ceiling(setting as Setting, bytes)
    : null;
};

/**
 * Reads the ceiling of a container of the pod with this `spec`; `null`: it declares none below its limit. Of the settings
 * of several programs the highest counts, because the manifest does not say which one runs.
 */
export const heapCeilingOf = (
  container: unknown,
  spec: unknown,
  limitBytes: number | null,
): HeapCeiling | null => {
  if (limitBytes === null) return null;
  if (at(container, KEPT_CEILING) !== undefined) return kept(container);
  return (
    declaredCeilings(container, spec, limitBytes).find(({ bytes }) => bytes < limitBytes) ?? null
  );
};

/** It applies to each container of the pod whose limit is higher. */
export const annotatedCeiling = (pod: unknown, limitBytes: number | null): HeapCeiling | null => {
  const text = textAt(pod, 'metadata', 'annotations', EXPECTED_MEMORY);
  const bytes = (text && parseQuantity(text)) || 0;
  return bytes < (limitBytes ?? 0) ? ceiling(EXPECTED_MEMORY, bytes) : null;
};
