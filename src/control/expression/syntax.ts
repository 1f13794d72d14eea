// SPDX-License-Identifier: Apache-2.0
import { parse } from '@bufbuild/cel';
import type { Limits } from './limits.ts';
import { type Slip, scan } from './scan.ts';

type Parsed = ReturnType<typeof parse>;

/** A node of the tree that the parser makes: `cel.expr.Expr`. */
export type Expr = Parsed['expr'];

type KindOf<C extends Expr['exprKind']['case']> = Extract<Expr['exprKind'], { case: C }>;

/** A call of a function, a method or an operator. */
export type Call = NonNullable<KindOf<'callExpr'>['value']>;

/** `a.b`, or `has(a.b)`. */
export type Select = NonNullable<KindOf<'selectExpr'>['value']>;

/** An expression that can be read, with what leads from its nodes back to the text. */
export interface Syntax {
  readonly text: string;
  readonly root: Expr;
  readonly parsed: Parsed;
}

/**
 * A macro over a list or the keys of a map. The parser writes macros out as folds over an accumulator;
 * read back, they keep their meaning: `all` and `exists` are decided by one element, the others need all.
 */
export interface Loop {
  readonly kind: 'all' | 'exists' | 'existsOne' | 'collect';
  readonly range: Expr;
  readonly variable: string;
  /** What is asked of each element; `undefined` for a `map` that takes all. */
  readonly test: Expr | undefined;
  /** What `map` and `filter` keep of an element. */
  readonly keep: Expr | undefined;
}

const argument = (expr: Expr | undefined, index: number): Expr | undefined =>
  expr?.exprKind.case === 'callExpr' ? expr.exprKind.value.args[index] : undefined;

/** Of `@result + [x]`: x. */
const kept = (sum: Expr | undefined): Expr | undefined => {
  const added = argument(sum, 1);
  return added?.exprKind.case === 'listExpr' ? added.exprKind.value.elements[0] : undefined;
};

const isOne = (expr: Expr | undefined): boolean =>
  expr?.exprKind.case === 'constExpr' && expr.exprKind.value.constantKind.value === 1n;

/** Reads a macro back from the fold that the parser wrote for it; `undefined` for any other node. */
export const loopOf = ({ exprKind }: Expr): Loop | undefined => {
  if (exprKind.case !== 'comprehensionExpr') return undefined;
  const { iterRange: range, iterVar: variable, loopStep: step } = exprKind.value;
  if (range === undefined || step?.exprKind.case !== 'callExpr') return undefined;
  switch (step.exprKind.value.function) {
    case '_&&_':
      return { kind: 'all', range, variable, test: argument(step, 1), keep: undefined };
    case '_||_':
      return { kind: 'exists', range, variable, test: argument(step, 1), keep: undefined };
    case '_+_':
      return { kind: 'collect', range, variable, test: undefined, keep: kept(step) };
    default: {
      const test = argument(step, 0);
      const taken = argument(step, 1);
      return isOne(argument(taken, 1))
        ? { kind: 'existsOne', range, variable, test, keep: undefined }
        : { kind: 'collect', range, variable, test, keep: kept(taken) };
    }
  }
};

/** The parts of a node that the user wrote. */
export const partsOf = (expr: Expr): readonly Expr[] => {
  const { exprKind } = expr;
  switch (exprKind.case) {
    case 'callExpr':
      return [exprKind.value.target, ...exprKind.value.args].filter((each) => each !== undefined);
    case 'selectExpr':
      return exprKind.value.operand === undefined ? [] : [exprKind.value.operand];
    case 'listExpr':
      return exprKind.value.elements;
    case 'structExpr':
      return exprKind.value.entries.flatMap(({ keyKind, value }) =>
        [keyKind.case === 'mapKey' ? keyKind.value : undefined, value].filter(
          (each) => each !== undefined,
        ),
      );
    case 'comprehensionExpr': {
      const loop = loopOf(expr);
      return [loop?.range, loop?.test, loop?.keep].filter((each) => each !== undefined);
    }
    default:
      return [];
  }
};

/** `a.b.c` as text, when a node is only that; functions, types and variables may have such names. */
export const dottedName = (expr: Expr | undefined): string | undefined => {
  if (expr?.exprKind.case === 'identExpr') return expr.exprKind.value.name;
  if (expr?.exprKind.case !== 'selectExpr' || expr.exprKind.value.testOnly) return undefined;
  const before = dottedName(expr.exprKind.value.operand);
  return before === undefined ? undefined : `${before}.${expr.exprKind.value.field}`;
};

/** The text of a literal such as `'^web-'`. */
export const literalText = (expr: Expr | undefined): string | undefined => {
  if (expr?.exprKind.case !== 'constExpr') return undefined;
  const { constantKind } = expr.exprKind.value;
  return constantKind.case === 'stringValue' ? constantKind.value : undefined;
};

/** The number that is written out there, if it is one. */
export const literalNumber = (expr: Expr | undefined): number | undefined => {
  if (expr?.exprKind.case !== 'constExpr') return undefined;
  const { value } = expr.exprKind.value.constantKind;
  return typeof value === 'bigint' || typeof value === 'number' ? Number(value) : undefined;
};

/** Where a node begins, counted from 0: the parser counts the space before an operator to it. */
export const offsetOf = ({ text, parsed }: Syntax, { id }: Expr): number => {
  const offset = parsed.sourceInfo?.positions[String(id)] ?? 0;
  const skipped = /^(?:\s|\/\/[^\n]*)*(?:\.(?![0-9])\s*)?/.exec(text.slice(offset))?.[0].length;
  return offset + (skipped ?? 0);
};

const measure = (root: Expr): { nodes: number; depth: number } => {
  let nodes = 0;
  let depth = 0;
  const open = [{ expr: root, level: 1 }];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const { expr, level } = next;
    nodes += 1;
    depth = Math.max(depth, level);
    for (const part of partsOf(expr)) open.push({ expr: part, level: level + 1 });
  }
  return { nodes, depth };
};

const tooDeep = ({ maxDepth }: Limits): Slip => ({
  offset: 0,
  message: `the expression is nested too deeply, the limit is ${maxDepth} levels of brackets and ${4 * maxDepth} of operators: split it`,
});

const parserSlip = (thrown: unknown): Slip => {
  const { rawMessage, location } = thrown as {
    rawMessage?: string;
    location?: { start: { offset: number } };
  };
  const message = rawMessage ?? (thrown as Error).message;
  return {
    offset: location?.start.offset ?? 0,
    message: message === 'reserved identifier' ? 'this word is reserved: use another' : message,
  };
};

/** Reads the syntax of an expression, or says where it breaks. Whatever the text, it returns soon. */
export const readSyntax = (text: string, limits: Limits): Syntax | Slip => {
  if (text.length > limits.maxLength) {
    const message = `the expression is longer than ${limits.maxLength} characters: split it`;
    return { offset: limits.maxLength, message };
  }
  const { slip, depth } = scan(text);
  // The parser is recursive: what lies too deep for it must not reach it.
  if (depth > limits.maxDepth) return tooDeep(limits);
  if (slip !== undefined) return slip;
  try {
    // To the parser a comment ends only with its line.
    const parsed = parse(`${text}\n`);
    const root = parsed.expr;
    const size = measure(root);
    if (size.nodes > limits.maxNodes) {
      const message = `the expression has too many parts, the limit is ${limits.maxNodes}: split it`;
      return { offset: 0, message };
    }
    if (size.depth > 4 * limits.maxDepth) return tooDeep(limits);
    return { text, root, parsed };
  } catch (thrown) {
    return thrown instanceof RangeError ? tooDeep(limits) : parserSlip(thrown);
  }
};
