// SPDX-License-Identifier: Apache-2.0
/**
 * Turns the tree of an expression into functions that work it out. The package has an evaluator too, but
 * there a missing value forgets its name below `&&`, nothing counts the steps, and one missing element
 * hides that another decides.
 */
import {
  CelScalar,
  type CelValue,
  celType,
  celUint,
  isCelList,
  isCelMap,
  isCelUint,
  listType,
  mapType,
  objectType,
} from '@bufbuild/cel';
import { bytesInside, bytesOf, FAULT_BYTES } from './bytes.ts';
import { celCall, failureOf, overloadsOf } from './functions.ts';
import { ELEMENT_BYTES, type Meter } from './meter.ts';
import { Between, bothFailures, Failure, fault, type Outcome, orElse } from './outcome.ts';
import type { Privacy } from './privacy.ts';
import { extentOfValue, stepsInside } from './steps.ts';
import {
  type Call,
  dottedName,
  type Expr,
  type Loop,
  loopOf,
  partsOf,
  type Select,
} from './syntax.ts';
import { Fields, Items, listOf, mapOf } from './values.ts';

/** The variable of a loop, and those of the loops around it. */
export interface Local {
  readonly name: string;
  readonly value: Outcome;
  readonly outer: Local | undefined;
}

/** One evaluation. */
export interface Run {
  readonly meter: Meter;
  /** The value of a variable; `undefined` when none has this name. */
  readonly variable: (name: string) => Outcome | undefined;
}

/** Works out a part of an expression; only within CEL (see `functions.ts`). */
export type Part = (run: Run, locals?: Local) => Outcome;

const { BOOL, BYTES, DOUBLE, DYN, INT, NULL, STRING, TYPE, UINT } = CelScalar;

/** Types are values: `type(x) == int`. */
const TYPES: ReadonlyMap<string, CelValue> = new Map<string, CelValue>(
  [
    BOOL,
    BYTES,
    DOUBLE,
    INT,
    NULL,
    STRING,
    TYPE,
    UINT,
    listType(DYN),
    mapType(STRING, DYN),
    objectType('google.protobuf.Timestamp'),
    objectType('google.protobuf.Duration'),
  ].map((type) => [type.name, type]),
);

/** The names of types that an expression can use as values. */
export const TYPE_NAMES: readonly string[] = [...TYPES.keys()];

const attempt = (todo: () => Outcome): Outcome => {
  try {
    return todo();
  } catch (thrown) {
    return failureOf(thrown);
  }
};

const notBool = (value: CelValue): Failure =>
  fault(`true or false is expected, not ${celType(value).name}`);

/** A key in a message. */
const quoted = (key: CelValue): string =>
  typeof key === 'object' && !isCelUint(key)
    ? celType(key).name
    : JSON.stringify(String(isCelUint(key) ? key.value : key).slice(0, 100));

/** `&&` and `||`: the value that decides alone wins over whatever has none. */
const logic = (parts: readonly Part[], deciding: boolean): Part => {
  return (run, locals) => {
    let failure: Failure | undefined;
    for (const part of parts) {
      const value = part(run, locals);
      if (value === deciding) return deciding;
      if (value instanceof Failure) failure = bothFailures(failure, value);
      else if (typeof value !== 'boolean') failure = bothFailures(failure, notBool(value));
    }
    return failure ?? !deciding;
  };
};

const choice = ([condition, yes, no]: readonly Part[]): Part => {
  return (run, locals) => {
    const value = condition?.(run, locals) ?? false;
    if (value instanceof Failure) return value;
    if (typeof value !== 'boolean') return notBool(value);
    return (value ? yes : no)?.(run, locals) ?? null;
  };
};

const elementAt = (of: Pick<Items, 'size' | 'get'>, index: number): Outcome =>
  orElse(of instanceof Items ? of.outcomes[index] : of.get(index), () =>
    fault(`there is no element ${index} in a list of ${of.size}: check size() first`),
  );

/** Reads `of.key` or `of[key]`. */
const member = (of: CelValue, key: CelValue): Outcome => {
  if (key instanceof Uint8Array) return fault('bytes cannot be used as an index');
  if ((of as unknown) instanceof Fields) return (of as unknown as Fields).read(key);
  const isNumber = typeof key === 'number' || typeof key === 'bigint' || isCelUint(key);
  if (isCelList(of) && isNumber) {
    return elementAt(of, Number(isCelUint(key) ? key.value : key));
  }
  const isKey = isNumber || typeof key === 'string' || typeof key === 'boolean';
  if (!isCelMap(of) || !isKey) return fault(`${quoted(key)} cannot be used as an index here`);
  return orElse(of.get(key), () => fault(`there is no ${quoted(key)}: check with \`in\` first`));
};

const hasField = (of: CelValue, name: string): Outcome =>
  isCelMap(of) ? of.has(name) : fault(`has() needs an object before \`.${name}\``);

/** Replaces a fault that may quote private text. */
type Hide = (outcome: Outcome) => Outcome;

/** Works out all parts; the first that has no value stands for the whole. */
const each = (
  parts: readonly Part[],
  hide: Hide,
  then: (values: CelValue[], run: Run) => Outcome,
): Part => {
  return (run, locals) => {
    const values: CelValue[] = [];
    for (const part of parts) {
      const value = part(run, locals);
      if (value instanceof Failure) return value;
      values.push(value);
    }
    return hide(attempt(() => then(values, run)));
  };
};

/** What a macro goes through: the elements of a list, the keys of a map. */
export const elementsOf = (range: CelValue): readonly Outcome[] | Failure => {
  if ((range as unknown) instanceof Items) return (range as unknown as Items).outcomes;
  if (isCelMap(range)) return [...range.keys()];
  return fault('a list or a map is expected before the macro');
};

const applied = ({ meter }: Run, name: string, args: CelValue[], target?: CelValue): Outcome => {
  const given = target === undefined ? args : [target, ...args];
  const [first, second] = given as readonly unknown[];
  if (name === '_+_' && first instanceof Items && second instanceof Items)
    return first.concat(second);
  const pattern = typeof second === 'string' ? second : undefined;
  meter.steps += stepsInside(name, given.map(extentOfValue), pattern);
  meter.charge(bytesInside(name, given));
  const outcome = celCall(name, args, target);
  if (outcome instanceof Failure) meter.charge(FAULT_BYTES);
  if (name !== 'split' || !isCelList(outcome)) return outcome;
  meter.charge(ELEMENT_BYTES * outcome.size);
  return listOf([...outcome], meter);
};

const ORDERINGS: ReadonlySet<string> = new Set(['_<_', '_<=_', '_>_', '_>=_']);

/**
 * `<` and its like have a result for a value of which only bounds are known, if both bounds give the same.
 * @param isField for each side: it reads a field directly. Any other passes on the failure of an operand, whose bounds are not its own
 */
const ordering = (
  name: string,
  sides: readonly Part[],
  isField: readonly boolean[],
  hide: Hide,
): Part => {
  return (run, locals) => {
    const ends: (readonly Outcome[])[] = [];
    let unknown: Failure | undefined;
    for (const [at, side] of sides.entries()) {
      const value = side(run, locals);
      if (!(value instanceof Failure)) ends.push([value]);
      else if (value instanceof Between && isField[at] === true) {
        unknown ??= value;
        ends.push(value.ends);
      } else return value;
    }
    const [left = [], right = []] = ends;
    const compared = (a: Outcome, b: Outcome): Outcome =>
      a instanceof Failure
        ? a
        : b instanceof Failure
          ? b
          : hide(attempt(() => applied(run, name, [a, b])));
    const [first = null, ...others] = left.flatMap((a) => right.map((b) => compared(a, b)));
    return unknown === undefined || others.every((each) => each === first) ? first : unknown;
  };
};

type Fold = (run: Run, elements: readonly Outcome[], scope: (value: Outcome) => Local) => Outcome;

/** `all` and `exists`: one element can decide, whatever is missing of the others. */
const decide = (test: Part, deciding: boolean): Fold => {
  return (run, elements, scope) => {
    let failure: Failure | undefined;
    for (const element of elements) {
      const value = test(run, scope(element));
      run.meter.check();
      if (value === deciding) return deciding;
      if (value instanceof Failure) failure = bothFailures(failure, value);
      else if (typeof value !== 'boolean') failure = bothFailures(failure, notBool(value));
    }
    return failure ?? !deciding;
  };
};

/** What a macro keeps of an element that it asked; `undefined` when it passes it over. */
const picked = (answer: Outcome, keep: () => Outcome): Outcome | undefined => {
  if (answer instanceof Failure) return answer;
  if (typeof answer !== 'boolean') return notBool(answer);
  return answer ? keep() : undefined;
};

/** `filter`, `map` and `exists_one` need every element: one without a value leaves the whole without. */
const gather = (test: Part, keep: Part, isOne: boolean): Fold => {
  return (run, elements, scope) => {
    const kept: CelValue[] = [];
    for (const element of elements) {
      const local = scope(element);
      const value = picked(test(run, local), () => keep(run, local));
      run.meter.check();
      if (value instanceof Failure) return value;
      if (value !== undefined) kept.push(value);
    }
    return isOne ? kept.length === 1 : listOf(kept, run.meter);
  };
};

const always: Part = () => true;

class Builder {
  /** The variables of the loops around the present part. */
  readonly #loops: string[];
  readonly #privacy: Privacy;

  constructor(privacy: Privacy, loops: readonly string[]) {
    this.#privacy = privacy;
    this.#loops = [...loops];
  }

  /** Every part counts one step. */
  build(expr: Expr): Part {
    const part = this.#part(expr);
    return (run, locals) => {
      run.meter.steps += 1;
      return part(run, locals);
    };
  }

  #hide(expr: Expr): Hide {
    if (!this.#privacy.hidesFault(expr)) return (outcome) => outcome;
    let hidden: Failure | undefined;
    return (outcome) => {
      if (!(outcome instanceof Failure) || outcome.fault === undefined) return outcome;
      hidden ??= this.#privacy.faultOf(expr);
      return hidden;
    };
  }

  #all(exprs: readonly (Expr | undefined)[]): Part[] {
    return exprs.filter((one) => one !== undefined).map((one) => this.build(one));
  }

  #part(expr: Expr): Part {
    const { exprKind } = expr;
    switch (exprKind.case) {
      case 'constExpr': {
        const { constantKind } = exprKind.value;
        const value =
          constantKind.case === 'uint64Value'
            ? celUint(constantKind.value)
            : constantKind.case === 'nullValue'
              ? null
              : (constantKind.value as CelValue);
        return () => value;
      }
      case 'identExpr':
        return this.#name(exprKind.value.name, this.#hide(expr));
      case 'selectExpr':
        return this.#select(expr, exprKind.value);
      case 'callExpr':
        return this.#call(exprKind.value, this.#hide(expr));
      case 'listExpr':
        return each(this.#all(exprKind.value.elements), this.#hide(expr), (values, run) =>
          listOf(values, run.meter),
        );
      case 'structExpr':
        return exprKind.value.messageName === ''
          ? this.#map(expr)
          : () => fault(`\`${exprKind.value.messageName}\` cannot be built`);
      default: {
        const loop = loopOf(expr);
        return loop === undefined ? () => fault('this cannot be evaluated') : this.#loop(loop);
      }
    }
  }

  #name(name: string, hide: Hide): Part {
    const known = name.replace(/^\./, '');
    const isLocal = this.#loops.includes(name);
    return (run, locals) => {
      for (let local = isLocal ? locals : undefined; local !== undefined; local = local.outer) {
        if (local.name === name) return hide(local.value);
      }
      return orElse(run.variable(known), () =>
        orElse(TYPES.get(known), () => fault(`there is no variable \`${name}\``)),
      );
    };
  }

  #select(expr: Expr, { operand, field, testOnly }: Select): Part {
    const of = operand === undefined ? always : this.build(operand);
    const name = dottedName(expr);
    const isLocal = this.#loops.includes(name?.split('.')[0] ?? '');
    const read = each([of], this.#hide(expr), ([value = null]) =>
      testOnly ? hasField(value, field) : member(value, field),
    );
    if (name === undefined || isLocal) return read;
    // A variable or a type may have a dotted name, and the longest name wins.
    const type = TYPES.get(name.replace(/^\./, ''));
    return (run, locals) => orElse(run.variable(name), () => type ?? read(run, locals));
  }

  #call({ function: name, target, args }: Call, hide: Hide): Part {
    const dotted = `${dottedName(target)}.${name}`;
    if (target !== undefined && overloadsOf(dotted).length > 0) {
      return each(this.#all(args), hide, (values, run) => applied(run, dotted, values));
    }
    const parts = this.#all([target, ...args]);
    if (ORDERINGS.has(name)) {
      const isField = args.map(({ exprKind }) => exprKind.case === 'selectExpr');
      return ordering(name, parts, isField, hide);
    }
    switch (name) {
      case '_&&_':
        return logic(parts, false);
      case '_||_':
        return logic(parts, true);
      case '_?_:_':
        return choice(parts);
      case '_[_]':
        return each(parts, hide, ([of = null, key = null], run) => {
          run.meter.charge(bytesOf(key));
          return member(of, key);
        });
      default:
        return target === undefined
          ? each(parts, hide, (values, run) => applied(run, name, values))
          : each(parts, hide, ([of, ...rest], run) => applied(run, name, rest, of));
    }
  }

  #map(expr: Expr): Part {
    const parts = this.#all(partsOf(expr));
    return each(parts, this.#hide(expr), (values, { meter }) => {
      const map = new Map<bigint | string | boolean, CelValue>();
      for (let i = 0; i < values.length; i += 2) {
        const given = values[i];
        const key = isCelUint(given) ? given.value : given;
        if (typeof key !== 'string' && typeof key !== 'bigint' && typeof key !== 'boolean') {
          return fault('a key must be a string, an integer or a bool');
        }
        meter.charge(ELEMENT_BYTES + bytesOf(key));
        if (map.has(key)) return fault(`the key ${quoted(key)} is duplicated`);
        map.set(key, values[i + 1] ?? null);
      }
      return mapOf(map, meter);
    });
  }

  #loop({ kind, range, variable, test, keep }: Loop): Part {
    const over = this.build(range);
    this.#loops.push(variable);
    const asks = test === undefined ? always : this.build(test);
    const takes = keep === undefined ? always : this.build(keep);
    this.#loops.pop();
    const fold =
      kind === 'all' || kind === 'exists'
        ? decide(asks, kind === 'exists')
        : gather(asks, takes, kind === 'existsOne');
    return (run, outer) => {
      const of = over(run, outer);
      if (of instanceof Failure) return of;
      return attempt(() => {
        const elements = elementsOf(of);
        if (elements instanceof Failure) return elements;
        return fold(run, elements, (value) => ({ name: variable, value, outer }));
      });
    };
  }
}

/**
 * Makes the function that works an expression out.
 * @param loops variables of the loops around it, when it is a part of a larger one
 */
export const buildPart = (root: Expr, privacy: Privacy, loops: readonly string[] = []): Part =>
  new Builder(privacy, loops).build(root);
