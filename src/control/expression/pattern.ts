// SPDX-License-Identifier: Apache-2.0
/**
 * Regular expressions in RE2 syntax, in time linear in the text: JavaScript's own may take for ever on `^(a+)+$`.
 *
 * The RE2 package only compiles them. Its matcher keeps up to 10,000 states of more than a kilobyte for each pattern,
 * and is slow while it builds them; the one here keeps nothing.
 */
import { RE2JS } from '@bufbuild/re2';
import { LRUCache } from 'lru-cache';

type Automaton = ReturnType<RE2JS['re2']>['prog'];

/** Instructions; `.{300}` has 300 of them, and each may be at work for each character. */
const LARGEST = 256;

/** What compiling all patterns of one expression may take, by {@link compileSteps}. */
export const MAX_COMPILE_STEPS = 400_000;

/** Weighed in numbers: a class such as `\pL` has more than a thousand. */
const compiled = new LRUCache<string, Automaton>({
  maxSize: 1_000_000,
  sizeCalculation: ({ inst }) => inst.reduce((sum, { runes }) => sum + 32 + runes.length, 512),
  memoMethod: (pattern) => {
    const { prog } = RE2JS.compile(pattern).re2();
    if (prog.numInst() <= LARGEST) return prog;
    throw new Error(`it is larger than the limit of ${LARGEST} instructions: repeat less in it`);
  },
});

/** RE2 refuses to repeat anything more often, also by repeats within each other. */
const MAX_REPEAT = 1_000;

/** An upper bound of the size once repeats are written out. Only a group, or a quote, can be more than one atom. */
const expandedSize = (pattern: string): number => {
  let size = pattern.length;
  let factor = 1;
  for (const { 1: least, 2: most, index } of pattern.matchAll(/\{([0-9]+)(?:,([0-9]*))?\}/g)) {
    const count = Math.min(MAX_REPEAT, Math.max(1, Number(least), Number(most ?? 0)));
    if (/[)E]/.test(pattern.charAt(index - 1))) factor = Math.min(MAX_REPEAT, factor * count);
    else size += count;
  }
  return size * factor;
};

/** Estimates what compiling a pattern takes, from its text: afterwards it is too late to refuse. */
export const compileSteps = (pattern: string): number => {
  // The table of a Unicode class is built at its first use, and a range is folded code point by code point.
  const classes = pattern.match(/\\[pP](?:\{\^?\w*\}|.)/g) ?? [];
  const isFolded = /\(\?[a-zA-Z]*i/.test(pattern);
  const wideRanges = isFolded ? (pattern.match(/-(?:\\x\{|\\?[^ -\xff\s])/g) ?? []) : [];
  const slow = new Set(classes).size + wideRanges.length;
  return 50 * pattern.length + 4 * expandedSize(pattern) + 500 * classes.length + 40_000 * slow;
};

/**
 * Compiles a pattern. The caller has checked its {@link compileSteps}.
 * @throws Error when RE2 does not know the pattern, or it is too large
 */
export const patternFor = (pattern: string): Automaton => compiled.memo(pattern);

/** How many instructions a pattern has. */
export const patternSize = (pattern: string): number => patternFor(pattern).numInst();

/** Operations and empty-width conditions, which the package numbers but does not export. */
const OP = { alt: 1, altMatch: 2, capture: 3, emptyWidth: 4, fail: 5, match: 6, nop: 7 } as const;
const AT = { lineStart: 1, lineEnd: 2, start: 4, end: 8, boundary: 16, noBoundary: 32 } as const;
const NONE = -1;
const NEWLINE = 10;

const isWord = (code: number): boolean =>
  (code >= 48 && code <= 57) ||
  (code >= 65 && code <= 90) ||
  code === 95 ||
  (code >= 97 && code <= 122);

/** The conditions that hold between two code points. */
const conditionsAt = (before: number, after: number): number =>
  (before === NONE ? AT.start | AT.lineStart : 0) |
  (before === NEWLINE ? AT.lineStart : 0) |
  (after === NONE ? AT.end | AT.lineEnd : 0) |
  (after === NEWLINE ? AT.lineEnd : 0) |
  (isWord(before) === isWord(after) ? AT.noBoundary : AT.boundary);

/** Follows all threads over one code point, and returns those that go on; `null`: one has matched. */
const advance = (
  automaton: Automaton,
  threads: number[],
  isNew: (instruction: number) => boolean,
  { code, conditions }: { readonly code: number; readonly conditions: number },
): number[] | null => {
  const next = [automaton.start];
  for (let at = threads.pop(); at !== undefined; at = threads.pop()) {
    if (!isNew(at)) continue;
    const instruction = automaton.getInst(at);
    const { op, out, arg } = instruction;
    switch (op) {
      case OP.match:
        return null;
      case OP.fail:
        break;
      case OP.alt:
      case OP.altMatch:
        threads.push(out, arg);
        break;
      case OP.capture:
      case OP.nop:
        threads.push(out);
        break;
      case OP.emptyWidth:
        if ((arg & ~conditions) === 0) threads.push(out);
        break;
      default:
        if (code !== NONE && instruction.matchRune(code)) next.push(out);
    }
  }
  return next;
};

/** Returns whether a pattern matches anywhere in a text. Visits each instruction at most once for each character. */
export const matchesPattern = (pattern: string, text: string): boolean => {
  const automaton = patternFor(pattern);
  const visitedAt = new Array<number>(automaton.numInst()).fill(NONE);
  let index = 0;
  const isNew = (instruction: number): boolean => {
    if (visitedAt[instruction] === index) return false;
    visitedAt[instruction] = index;
    return true;
  };
  let threads: number[] | null = [automaton.start];
  for (let before = NONE; threads !== null && index <= text.length;) {
    const code = text.codePointAt(index) ?? NONE;
    threads = advance(automaton, threads, isNew, { code, conditions: conditionsAt(before, code) });
    index += code > 0xffff ? 2 : 1;
    before = code;
  }
  return threads === null;
};
