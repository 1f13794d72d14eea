// SPDX-License-Identifier: Apache-2.0
/** The tests of the language itself, and what they expect in the terms of `src/control/expression`. */
import { type CelValue, isCelList, isCelMap, isCelType, isCelUint } from '@bufbuild/cel';
import type { Type } from '@bufbuild/cel-spec/cel/expr/checked_pb.js';
import type { Value } from '@bufbuild/cel-spec/cel/expr/value_pb.js';
import { getTestRegistry } from '@bufbuild/cel-spec/testdata/registry.js';
import {
  getConformanceSuite,
  type IncrementalTest,
  type IncrementalTestSuite,
} from '@bufbuild/cel-spec/testdata/tests.js';
import { equals, toJson } from '@bufbuild/protobuf';
import { isReflectMessage } from '@bufbuild/protobuf/reflect';
import { anyUnpack, DurationSchema } from '@bufbuild/protobuf/wkt';
import { compile } from '../../../../src/control/expression/expression.ts';
import { Failure, type Outcome } from '../../../../src/control/expression/outcome.ts';
import { workOut } from '../../../../src/control/expression/program.ts';
import type { Schema, Variables } from '../../../../src/control/expression/schema.ts';

/**
 * - `core`: the language. `extension`: libraries that an implementation may have.
 * - `protobuf`: messages, enums and packages of protobuf, which no object of Kubernetes has.
 * - `error`: what must fail as it runs. `type`: what the checker must deduce.
 */
export type Group = 'core' | 'extension' | 'protobuf' | 'error' | 'type';

/** One test with its place in the suite. */
export interface Case {
  readonly path: string;
  readonly group: Group;
  readonly test: IncrementalTest;
}

const registry = getTestRegistry();

const PROTOBUF = /^(?:proto2|proto3|proto2_ext|enums|dynamic|wrappers)$/;
const EXTENSION = /_ext$|^optionals$|^macros2$/;

const groupOf = (file: string, { original }: IncrementalTest): Group => {
  const { case: kind } = original.resultMatcher;
  if (kind === 'evalError') return 'error';
  if (kind === 'typedResult') return 'type';
  if (PROTOBUF.test(file)) return 'protobuf';
  if (EXTENSION.test(file)) return 'extension';
  const isMessage = /TestAllTypes|google\.protobuf\.\w+\{|GlobalEnum/.test(original.expr);
  return isMessage || original.container !== '' ? 'protobuf' : 'core';
};

const casesIn = (suite: IncrementalTestSuite, path: string, file: string): readonly Case[] => [
  ...suite.tests.map((test) => ({
    path: `${path}/${test.name}`,
    group: groupOf(file, test),
    test,
  })),
  ...suite.suites.flatMap((each) => casesIn(each, `${path}/${each.name}`, file)),
];

/** All tests of the official suite. */
export const cases = (): readonly Case[] =>
  getConformanceSuite().suites.flatMap((file) => casesIn(file, file.name, file.name));

const SIZE = { maxLength: 10_000, maxItems: 1_000 };

/** A declared type as a schema; what only protobuf has is `dyn`. */
export const schemaOf = (type: Type | undefined): Schema => {
  const kind = type?.typeKind;
  switch (kind?.case) {
    case 'primitive': {
      const name = (['dyn', 'bool', 'int', 'uint', 'double', 'string', 'bytes'] as const)[
        kind.value
      ];
      if (name === 'string' || name === 'bytes') return { kind: name, ...SIZE };
      return { kind: name ?? 'dyn' };
    }
    case 'null':
      return { kind: 'null' };
    case 'listType':
      return { kind: 'list', element: schemaOf(kind.value.elemType), ...SIZE };
    case 'mapType': {
      const { keyType, valueType } = kind.value;
      return { kind: 'map', key: schemaOf(keyType), value: schemaOf(valueType), ...SIZE };
    }
    case 'messageType':
      return { kind: kind.value === 'google.protobuf.Duration' ? 'duration' : 'dyn' };
    default:
      return { kind: 'dyn' };
  }
};

const plain = ({ kind }: Value): unknown => {
  switch (kind.case) {
    case 'listValue':
      return kind.value.values.map(plain);
    case 'mapValue':
      return Object.fromEntries(
        kind.value.entries.map(({ key, value }) => [key && plain(key), value && plain(value)]),
      );
    case 'nullValue':
      return null;
    case 'objectValue': {
      const duration = anyUnpack(kind.value, DurationSchema);
      return duration && toJson(DurationSchema, duration);
    }
    default:
      return kind.value;
  }
};

const isSame = (expected: Value, actual: CelValue): boolean => {
  const { kind } = expected;
  switch (kind.case) {
    case 'uint64Value':
      return isCelUint(actual) && actual.value === kind.value;
    case 'nullValue':
      return actual === null;
    case 'bytesValue':
      return actual instanceof Uint8Array && Buffer.compare(actual, kind.value) === 0;
    case 'listValue': {
      if (!isCelList(actual) || actual.size !== kind.value.values.length) return false;
      const elements = [...actual];
      return kind.value.values.every((each, index) => isSame(each, elements[index] ?? null));
    }
    case 'mapValue': {
      if (!isCelMap(actual) || actual.size !== kind.value.entries.length) return false;
      const entries = [...actual];
      return kind.value.entries.every(({ key, value }) =>
        entries.some(([k, v]) => key && value && isSame(key, k) && isSame(value, v)),
      );
    }
    case 'typeValue':
      return isCelType(actual) && actual.name === kind.value;
    case 'objectValue': {
      const message = anyUnpack(kind.value, registry);
      return (
        isReflectMessage(actual) &&
        actual.desc.typeName === message?.$typeName &&
        equals(actual.desc, actual.message, message)
      );
    }
    default:
      // int is a bigint and double a number: 1 is not 1.0.
      return Object.is(kind.value, actual) || (kind.value === 0 && actual === 0);
  }
};

/** What became of a test. */
export type Result = 'passed' | 'failed' | 'refused';

/** Runs the expression of a test through `compile`; no limit but those on time is part of the language. */
export const outcomeOf = ({ original }: IncrementalTest): Outcome | undefined => {
  const variables: Variables = Object.fromEntries(
    original.typeEnv.map(({ name, declKind }) => [
      name,
      declKind.case === 'ident' ? schemaOf(declKind.value.type) : { kind: 'dyn' },
    ]),
  );
  const values = Object.fromEntries(
    Object.entries(original.bindings).map(([name, { kind }]) => [
      name,
      kind.case === 'value' ? plain(kind.value) : undefined,
    ]),
  );
  const { program } = compile(original.expr, variables, {
    isVerdict: false,
    isChecked: !original.disableCheck,
    maxDepth: 100,
    maxLength: 10_000,
  });
  return program && workOut(program, values);
};

/** Judges a test that expects a value; one without any expects `true`. */
export const judge = (test: IncrementalTest): Result => {
  const outcome = outcomeOf(test);
  if (outcome === undefined) return 'refused';
  if (outcome instanceof Failure) return 'failed';
  const { case: kind, value } = test.original.resultMatcher;
  const isRight = kind === 'value' ? isSame(value, outcome) : outcome === true;
  return isRight ? 'passed' : 'failed';
};
