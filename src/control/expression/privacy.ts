// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the parts of an expression that may carry text of a private variable, such as an environment variable of a
 * Deployment. Explanations and faults reach people who cannot read that object, so they show none of these parts.
 *
 * What is not known to be harmless is private: a number, bool or time that the schema declares, the size of a list or
 * map, whether a field is set, and text that the schema marks as public. Whatever is computed from private text is
 * private too, numbers included.
 */
import { unparse } from '@bufbuild/cel';
import { type Failure, fault } from './outcome.ts';
import { DYN, type Schema } from './schema.ts';
import { type Expr, type Loop, loopOf, partsOf, type Syntax } from './syntax.ts';

/** `container`: a list, map or object of a private variable, reached by public names and indexes. */
type Level = 'public' | 'container' | 'private';

type Scope = ReadonlyMap<string, Level>;

const HARMLESS = /^(?:bool|int|double|timestamp|duration|quantity)$/;

/** The level of something that is read from a container. */
const levelOf = (schema: Schema): Level => {
  if (schema.kind === 'list' || schema.kind === 'map' || schema.kind === 'object')
    return 'container';
  return HARMLESS.test(schema.kind) || 'isPublic' in schema ? 'public' : 'private';
};

const elementOf = (range: Schema): Schema => {
  if (range.kind === 'list') return range.element;
  return range.kind === 'map' ? range.key : DYN;
};

/** What may be shown of each part of one expression. */
export class Privacy {
  /** Names of the private variables. */
  readonly variables: readonly string[];
  readonly #syntax: Syntax;
  readonly #types: ReadonlyMap<bigint, Schema>;
  readonly #values = new Set<Expr>();
  /** Macros whose variable is private. */
  readonly #elements = new Set<Expr>();
  /** Private fields that are read by public names: their faults only have the path. */
  readonly #reads = new Set<Expr>();

  constructor(syntax: Syntax, types: ReadonlyMap<bigint, Schema>, variables: readonly string[]) {
    this.variables = variables;
    this.#syntax = syntax;
    this.#types = types;
    // The first pass finds the macros that pick a public element by private text, the second what they do with it.
    this.#mark(syntax.root, new Map());
    this.#reads.clear();
    this.#mark(syntax.root, new Map());
  }

  /** Returns whether the value of a part must not be shown, unless it is true or false. */
  hidesValue(expr: Expr): boolean {
    return this.#values.has(expr);
  }

  /** The same for the variable of a macro. */
  hidesElement(macro: Expr): boolean {
    return this.#elements.has(macro);
  }

  /** Returns whether a fault of the part itself may quote private text. */
  hidesFault(expr: Expr): boolean {
    return this.#values.has(expr) && !this.#reads.has(expr);
  }

  /** What is reported instead of such a fault. */
  faultOf(expr: Expr): Failure {
    const text = unparse({ ...this.#syntax.parsed, expr });
    return fault(
      `\`${text}\` fails on text of an object, which is not shown: check it first with \`has\`, \`in\` or \`matches\``,
    );
  }

  #type(expr: Expr | undefined): Schema {
    return (expr && this.#types.get(expr.id)) ?? DYN;
  }

  #mark(expr: Expr, scope: Scope): Level {
    const loop = loopOf(expr);
    const level = loop === undefined ? this.#part(expr, scope) : this.#loop(expr, loop, scope);
    if (level === 'private') this.#values.add(expr);
    return level;
  }

  #name(expr: Expr, name: string, scope: Scope): Level {
    const isPrivate = this.variables.includes(name.replace(/^\./, ''));
    return scope.get(name) ?? (isPrivate ? levelOf(this.#type(expr)) : 'public');
  }

  #part(expr: Expr, scope: Scope): Level {
    const { exprKind } = expr;
    if (exprKind.case === 'identExpr') return this.#name(expr, exprKind.value.name, scope);
    const parts = partsOf(expr);
    const levels = parts.map((part) => this.#mark(part, scope));
    if (levels.every((level) => level === 'public')) return 'public';
    const name = exprKind.case === 'callExpr' ? exprKind.value.function : exprKind.case;
    switch (`${name}(${levels.join()})`) {
      case 'selectExpr(container)':
      case '_[_](container,public)':
        this.#reads.add(expr);
        return levelOf(this.#type(expr));
      case 'size(container)':
        return 'public';
      case '@in(public,container)':
        return this.#type(parts[1]).kind === 'list' ? 'private' : 'public';
      default:
        return 'private';
    }
  }

  #loop(expr: Expr, { kind, range, variable, test, keep }: Loop, outer: Scope): Level {
    const over = this.#mark(range, outer);
    const read = over === 'container' ? levelOf(elementOf(this.#type(range))) : over;
    const isPicked = test !== undefined && this.#values.has(test);
    const element = read === 'public' && isPicked ? 'private' : read;
    if (element === 'private') this.#elements.add(expr);
    const scope = new Map(outer).set(variable, element);
    const asked = test === undefined ? 'public' : this.#mark(test, scope);
    const kept = keep === undefined ? 'public' : this.#mark(keep, scope);
    if (over === 'private' || asked === 'private') return 'private';
    return kind === 'collect' ? kept : 'public';
  }
}
