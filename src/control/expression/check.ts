// SPDX-License-Identifier: Apache-2.0
/**
 * Finds out what each part of an expression is before it runs, and refuses what cannot work. What the
 * schema leaves open is `json`; there only the value shows whether it works.
 */
import type { CelFunc, CelType } from '@bufbuild/cel';
import { TYPE_NAMES } from './evaluate.ts';
import { celCall, overloadsOf, shownName, withinCel } from './functions.ts';
import { nearestName, remedyFor } from './nearest-name.ts';
import { Failure } from './outcome.ts';
import { compileSteps, MAX_COMPILE_STEPS, patternFor } from './pattern.ts';
import { noFields, unknownField, unknownFunction, wrongArguments } from './remedies.ts';
import { itemsIn, resultSchema } from './results.ts';
import type { Slip } from './scan.ts';
import {
  DYN,
  isDynamic,
  JSON_VALUE,
  join,
  nameOf,
  type Schema,
  type Structure,
  type Variables,
} from './schema.ts';
import {
  type Call,
  dottedName,
  type Expr,
  type Loop,
  literalNumber,
  literalText,
  loopOf,
  offsetOf,
  partsOf,
  type Select,
  type Syntax,
} from './syntax.ts';

const BOOL: Schema = { kind: 'bool' };

const EXAMPLES = {
  duration: "'1h30m'",
  timestamp: "'2026-01-31T08:00:00Z'",
  quantity: "'256Mi'",
} as const;

const RUNTIME_NAMES: Readonly<Partial<Record<Schema['kind'], string>>> = {
  timestamp: 'google.protobuf.Timestamp',
  duration: 'google.protobuf.Duration',
  null: 'null_type',
  object: 'map',
};

const accepts = (type: CelType, given: Schema): boolean =>
  type.name === 'dyn' ||
  isDynamic(given) ||
  type.name === (RUNTIME_NAMES[given.kind] ?? given.kind);

/** Only `quantity()` may see that an amount is text. */
const asGiven = (name: string, given: Schema): Schema =>
  name === 'quantity' && given.kind === 'quantity' ? { kind: 'string', maxLength: 0 } : given;

const fits = (
  { name, target, arguments: types }: CelFunc,
  isMethod: boolean,
  given: Schema[],
): boolean => {
  const wanted = target === undefined ? types : [target, ...types];
  return (
    isMethod === (target !== undefined) &&
    wanted.length === given.length &&
    wanted.every((type, index) => accepts(type, asGiven(name, given[index] ?? DYN)))
  );
};

const isNumber = ({ kind }: Schema): boolean =>
  kind === 'int' || kind === 'uint' || kind === 'double';

const isMapKey = (given: Schema): boolean =>
  isDynamic(given) || /^(?:string|int|uint|bool)$/.test(given.kind);

const areComparable = (a: Schema, b: Schema): boolean => {
  if (a.kind === 'quantity' || b.kind === 'quantity') return false;
  if (isDynamic(a) || isDynamic(b)) return true;
  if (a.kind === 'list' && b.kind === 'list') return areComparable(a.element, b.element);
  if (a.kind === 'map' && b.kind === 'map') return areComparable(a.value, b.value);
  const isObject = ({ kind }: Schema): boolean => kind === 'map' || kind === 'object';
  return a.kind === b.kind || (isNumber(a) && isNumber(b)) || (isObject(a) && isObject(b));
};

/** Parts of a value of unknown type. */
const partOf = ({ kind }: Schema): Schema => (kind === 'json' ? JSON_VALUE : DYN);

/** What `of[key]` is; `undefined` when there can be nothing. */
const elementAt = (of: Schema, key: Schema): Schema | undefined => {
  const isOne = isMapKey(key) || key.kind === 'double';
  if (!isOne) return undefined;
  switch (of.kind) {
    case 'list':
      return isNumber(key) || isDynamic(key) ? of.element : undefined;
    case 'map':
      return areComparable(of.key, key) ? of.value : undefined;
    case 'object':
      return key.kind === 'string' || isDynamic(key) ? JSON_VALUE : undefined;
    default:
      return isDynamic(of) ? partOf(of) : undefined;
  }
};

/** Arithmetic that may work or not, by the kind of number that JSON of unknown type turns out to be. */
const isGuesswork = (name: string, given: readonly Schema[]): boolean =>
  /^_[-+*/%]_$/.test(name) &&
  given.some(({ kind }) => kind === 'json') &&
  (name === '_%_' || given.some(({ kind }) => kind === 'int' || kind === 'uint'));

/** What the types of the package do not say: it knows lists, but not what of. */
const isRefused = (name: string, [first = DYN, second = DYN]: readonly Schema[]): boolean => {
  switch (name) {
    case '_==_':
    case '_!=_':
      return !areComparable(first, second);
    case '@in':
      return second.kind === 'list' && !areComparable(first, second.element);
    case 'join':
      return first.kind === 'list' && first.element.kind !== 'string' && !isDynamic(first.element);
    default:
      return false;
  }
};

class Checker {
  readonly types = new Map<bigint, Schema>();
  readonly slips: Slip[] = [];
  patternSteps = 0;
  readonly #syntax: Syntax;
  readonly #variables: Variables;
  readonly #locals: { readonly name: string; readonly schema: Schema }[] = [];

  constructor(syntax: Syntax, variables: Variables) {
    this.#syntax = syntax;
    this.#variables = variables;
  }

  check(expr: Expr | undefined): Schema {
    if (expr === undefined) return DYN;
    const schema = this.#schemaOf(expr);
    this.types.set(expr.id, schema);
    return schema;
  }

  /** Says what is wrong; what follows from it is not told as well. */
  refuse(expr: Expr, message: string): Schema {
    this.slips.push({ offset: offsetOf(this.#syntax, expr), message });
    return DYN;
  }

  expectBool(expr: Expr | undefined, where: string): Schema {
    const given = this.check(expr);
    if (expr !== undefined && given.kind !== 'bool' && !isDynamic(given)) {
      this.refuse(expr, `${where} must be true or false, and this is ${nameOf(given)}`);
    }
    return BOOL;
  }

  #schemaOf(expr: Expr): Schema {
    const { exprKind } = expr;
    switch (exprKind.case) {
      case 'constExpr':
        return this.#constant(expr, exprKind.value.constantKind);
      case 'identExpr':
        return this.#name(expr, exprKind.value.name);
      case 'selectExpr':
        return this.#select(expr, exprKind.value);
      case 'callExpr':
        return this.#call(expr, exprKind.value);
      case 'listExpr': {
        const elements = exprKind.value.elements.map((each) => this.check(each));
        const element = elements.reduce(join, { kind: 'never' });
        return { kind: 'list', element, maxItems: elements.length };
      }
      case 'structExpr':
        return this.#map(expr, exprKind.value.messageName);
      default: {
        const loop = loopOf(expr);
        return loop === undefined
          ? this.refuse(expr, 'this is not a valid expression')
          : this.#loop(loop);
      }
    }
  }

  #constant(
    expr: Expr,
    { case: kind, value }: { case: string | undefined; value?: unknown },
  ): Schema {
    switch (kind) {
      case 'stringValue':
        return { kind: 'string', maxLength: (value as string).length };
      case 'bytesValue':
        return { kind: 'bytes', maxLength: (value as Uint8Array).length };
      case 'boolValue':
        return BOOL;
      case 'doubleValue':
        return { kind: 'double' };
      case 'nullValue':
        return { kind: 'null' };
      default: {
        const isInt = kind === 'int64Value';
        const fitting = (isInt ? BigInt.asIntN : BigInt.asUintN)(64, value as bigint);
        if (fitting !== value) return this.refuse(expr, 'the number has more than 64 bits');
        return { kind: isInt ? 'int' : 'uint' };
      }
    }
  }

  #known(name: string): Schema | undefined {
    const local = name.startsWith('.') ? undefined : this.#locals.findLast((l) => l.name === name);
    const global = name.replace(/^\./, '');
    if (local !== undefined) return local.schema;
    if (Object.hasOwn(this.#variables, global)) return this.#variables[global];
    return TYPE_NAMES.includes(global) ? { kind: 'type' } : undefined;
  }

  #name(expr: Expr, name: string): Schema {
    const names = [...this.#locals.map((local) => local.name), ...Object.keys(this.#variables)];
    const known = this.#known(name);
    if (known !== undefined) return known;
    // `phase == Running`: values of Kubernetes begin like that, and variables do not.
    const isText = /^[A-Z][A-Za-z]*$/.test(name) && nearestName(name, names) === undefined;
    const remedy = isText ? `write \`'${name}'\` for a string` : remedyFor(name, names);
    return this.refuse(expr, `there is no variable \`${name}\`: ${remedy}`);
  }

  #select(expr: Expr, { operand, field, testOnly }: Select): Schema {
    const dotted = dottedName(expr);
    const isLocal = this.#locals.some(({ name }) => name === dotted?.split('.')[0]);
    const named = dotted === undefined || isLocal ? undefined : this.#known(dotted);
    const schema = named ?? this.#field(expr, this.check(operand), field);
    return testOnly ? BOOL : schema;
  }

  #field(expr: Expr, of: Schema, field: string): Schema {
    if (isDynamic(of)) return partOf(of);
    if (of.kind === 'map') return of.value;
    if (of.kind !== 'object') return this.refuse(expr, noFields(of, field));
    return this.#named(expr, of, field, of.others === 'any');
  }

  #named(expr: Expr, of: Structure, field: string, isOpen: boolean): Schema {
    if (Object.hasOwn(of.fields, field)) return of.fields[field] ?? JSON_VALUE;
    if (isOpen) return JSON_VALUE;
    return this.refuse(expr, unknownField(of, field));
  }

  #map(expr: Expr, messageName: string): Schema {
    if (messageName !== '')
      return this.refuse(expr, `\`${messageName}\` cannot be built: compare fields`);
    const written = partsOf(expr);
    const parts = written.map((each) => this.check(each));
    const wrong = written.find((_, index) => index % 2 === 0 && !isMapKey(parts[index] ?? DYN));
    if (wrong !== undefined)
      return this.refuse(wrong, 'a key must be a string, an integer or a bool');
    const at = (rest: number): Schema =>
      parts.filter((_, index) => index % 2 === rest).reduce(join, { kind: 'never' });
    return { kind: 'map', key: at(0), value: at(1), maxItems: parts.length / 2 };
  }

  #loop({ kind, range, variable, test, keep }: Loop): Schema {
    const over = this.check(range);
    const schema = this.#element(range, over);
    this.#locals.push({ name: variable, schema });
    if (test !== undefined) this.expectBool(test, `the condition on \`${variable}\``);
    const element = this.check(keep);
    this.#locals.pop();
    if (kind !== 'collect') return BOOL;
    return { kind: 'list', element, maxItems: itemsIn(over) };
  }

  #element(range: Expr, over: Schema): Schema {
    if (over.kind === 'list') return over.element;
    if (over.kind === 'map') return over.key;
    if (over.kind === 'object') return { kind: 'string', maxLength: 256 };
    if (isDynamic(over)) return over;
    return this.refuse(
      range,
      `a macro needs a list or a map before it, and this is ${nameOf(over)}`,
    );
  }

  #call(expr: Expr, call: Call): Schema {
    const { function: name, target, args } = call;
    const dotted = `${dottedName(target)}.${name}`;
    if (target !== undefined && overloadsOf(dotted).length > 0) {
      return this.#overload(expr, { ...call, function: dotted, target: undefined }, args);
    }
    const parts = target === undefined ? args : [target, ...args];
    switch (name) {
      case '_&&_':
      case '_||_':
        for (const part of parts) this.expectBool(part, `a side of \`${shownName(name)}\``);
        return BOOL;
      case '_?_:_':
        return this.#choice(expr, args);
      case '_[_]':
        return this.#index(expr, this.check(args[0]), args[1]);
      default:
        return overloadsOf(name).length === 0
          ? this.refuse(expr, unknownFunction(name, this.#isLibrary(target) ? dotted : name))
          : this.#overload(expr, call, parts);
    }
  }

  #choice(expr: Expr, [condition, ...ways]: readonly Expr[]): Schema {
    this.expectBool(condition, 'the condition before `?`');
    const [yes = DYN, no = DYN] = ways.map((way) => this.check(way));
    const either = join(yes, no);
    const isUnlike = either.kind === 'dyn' && !isDynamic(yes) && !isDynamic(no);
    if (!isUnlike) return either;
    return this.refuse(
      expr,
      `both sides of \`:\` must have the same type, not ${nameOf(yes)} and ${nameOf(no)}`,
    );
  }

  /** Says whether what stands before a method is no value: `math` in `math.max(1, 2)`. */
  #isLibrary(target: Expr | undefined): boolean {
    const [first] = dottedName(target)?.split('.') ?? [];
    return first !== undefined && this.#known(first) === undefined;
  }

  #index(expr: Expr, of: Schema, key: Expr | undefined): Schema {
    const given = this.check(key);
    const field = literalText(key);
    if (of.kind === 'object' && key !== undefined && field !== undefined) {
      return this.#named(key, of, field, of.others !== undefined);
    }
    return (
      elementAt(of, given) ?? this.refuse(expr, `${nameOf(of)} has nothing at ${nameOf(given)}`)
    );
  }

  #overload(expr: Expr, { function: name, target }: Call, parts: readonly Expr[]): Schema {
    const given = parts.map((part) => this.check(part));
    const found = overloadsOf(name).filter((each) => fits(each, target !== undefined, given));
    if (found.length === 0 || isGuesswork(name, given) || isRefused(name, given)) {
      return this.refuse(expr, wrongArguments(name, given));
    }
    if (/^_[!=<>]=?_$/.test(name) && given.some(({ kind }) => kind === 'double')) {
      for (const part of parts) this.#division(part);
    }
    if (/^_[<>]=?_$/.test(name)) this.#shares(parts, given);
    if (name === 'matches') this.#pattern(parts[1]);
    if (/^(?:duration|timestamp|quantity)$/.test(name)) this.#literal(name, parts[0]);
    const results = found.map(({ result }) => resultSchema(name, result, given));
    return results.every(({ kind }) => kind === results[0]?.kind) ? results.reduce(join) : DYN;
  }

  /** `ready / replicas > 0.5` would be false for 2 of 3: 2 / 3 is 0. */
  #division(expr: Expr): void {
    const isDivision = expr.exprKind.case === 'callExpr' && expr.exprKind.value.function === '_/_';
    if (isDivision && this.types.get(expr.id)?.kind === 'int') {
      this.refuse(expr, 'integer division drops the remainder: write `double(a) / double(b)`');
    }
  }

  /** `errorRate < 5` would hold while every request fails. */
  #shares(parts: readonly Expr[], given: readonly Schema[]): void {
    if (!given.some((each) => 'isShare' in each)) return;
    const percent = parts.find((part) => (literalNumber(part) ?? 0) > 1);
    if (percent === undefined) return;
    this.refuse(
      percent,
      'this is compared with a fraction, which is at most 1: write `0.01` for 1%',
    );
  }

  /** What is written out wrong would be wrong in every evaluation. */
  #literal(name: string, expr: Expr | undefined): void {
    const text = literalText(expr);
    if (expr === undefined || text === undefined) return;
    const outcome = withinCel(() => celCall(name, [text]));
    if (outcome instanceof Failure) {
      const days = name === 'duration' ? /^([0-9]{1,6})d$/.exec(text)?.[1] : undefined;
      const remedy = days === undefined ? '' : `: write \`${Number(days) * 24}h\` for days`;
      const example = EXAMPLES[name as keyof typeof EXAMPLES];
      this.refuse(expr, `this is not a ${name} such as ${example}${remedy}`);
    }
  }

  #pattern(expr: Expr | undefined): void {
    const pattern = literalText(expr);
    if (expr === undefined) return;
    if (pattern === undefined) {
      this.refuse(expr, "the pattern must be a literal, such as '^web-'");
      return;
    }
    if (pattern.includes('\b')) {
      this.refuse(
        expr,
        "`\\b` is a backspace here: write `r` before the quote, as in r'\\bweb\\b'",
      );
      return;
    }
    const steps = this.patternSteps + compileSteps(pattern);
    if (steps > MAX_COMPILE_STEPS) {
      this.refuse(
        expr,
        `this pattern cannot be used: compiling takes more than the limit of ${MAX_COMPILE_STEPS} steps: use fewer repeats and Unicode classes`,
      );
      return;
    }
    this.patternSteps = steps;
    try {
      patternFor(pattern);
    } catch (thrown) {
      this.refuse(expr, `this pattern cannot be used: ${(thrown as Error).message}`);
    }
  }
}

/** What the parts of an expression are, by the id of their node, and what cannot work. */
export interface Checked {
  readonly types: ReadonlyMap<bigint, Schema>;
  readonly slips: readonly Slip[];
  /** What compiling its regular expressions takes. */
  readonly patternSteps: number;
}

/** Checks an expression against its variables; `isVerdict` when it must be true or false. */
export const check = (syntax: Syntax, variables: Variables, isVerdict: boolean): Checked => {
  const checker = new Checker(syntax, variables);
  if (isVerdict) checker.expectBool(syntax.root, 'the expression');
  else checker.check(syntax.root);
  return checker;
};
