// SPDX-License-Identifier: Apache-2.0
/**
 * Lists routes, and the keys of the JSON that Homeostat writes. The keys come from the compiler's type of each expression
 * that is serialized, because no set of sample inputs fills every optional key.
 */
import { globSync } from 'node:fs';
import { basename, join } from 'node:path';
import * as ast from 'typescript/ast';
import { API, type Checker, type Type, TypeFlags } from 'typescript/sync';

const SRC = join(import.meta.dirname, '../../../../src');
const CONFIG = join(import.meta.dirname, 'tsconfig.json');

const SCALARS = [
  [TypeFlags.StringLike, 'string'],
  [TypeFlags.NumberLike, 'number'],
  [TypeFlags.BooleanLike, 'boolean'],
  [TypeFlags.Null, 'null'],
] as const;

/** Returns a function that lists `PATH: TYPE` and `PATH = VALUE` for all that a type contains. */
const keyLister = (checker: Checker) => {
  const known = new Map<number, readonly string[]>();
  const below = (step: string, type: Type | undefined) =>
    type === undefined ? [] : keysOf(type).map((rest) => `${step}${rest}`);
  const ofObject = (type: Type): readonly string[] => {
    if (type.isTypeReference() && checker.isArrayLikeType(type))
      return checker.getTypeArguments(type).flatMap((each) => below('[]', each));
    const properties = checker.getPropertiesOfType(type);
    // A Kubernetes object or its status: the schema is pinned with its CRD.
    if (properties.some(({ name }) => /^(metadata|observedGeneration)$/.test(name)))
      return [': object'];
    const types = checker.getTypeOfSymbol(properties);
    return [
      ...properties.flatMap(({ name }, at) => below(`.${name}`, types[at])),
      ...checker.getIndexInfosOfType(type).flatMap(({ valueType }) => below('.*', valueType)),
    ];
  };
  const list = (type: Type): readonly string[] => {
    if (type.isUnionType()) return type.getTypes().flatMap(keysOf);
    if (type.isStringLiteralType()) return [': string', ` = ${type.value}`];
    if (type.isObjectType() || type.isIntersectionType()) return ofObject(type);
    if (type.flags & (TypeFlags.Undefined | TypeFlags.Never)) return [];
    return [`: ${SCALARS.find(([flag]) => type.flags & flag)?.[1] ?? 'any'}`];
  };
  const keysOf = (type: Type): readonly string[] => {
    if (!known.has(type.id)) {
      // A recursive type ends here.
      known.set(type.id, [': object']);
      known.set(type.id, [...new Set(list(type))]);
    }
    return known.get(type.id) ?? [];
  };
  return (node: ast.Node) => below('', checker.getTypeAtLocation(node));
};

const descendants = (root: ast.Node): readonly ast.Node[] => {
  const nodes = [root];
  for (const node of nodes) node.forEachChild((child) => void nodes.push(child));
  return nodes;
};

const nameOf = (node: ast.Node | undefined): string =>
  node !== undefined && (ast.isIdentifier(node) || ast.isStringLiteral(node)) ? node.text : '';

const propertyOf = (node: ast.Node, name: string): ast.Node | undefined => {
  if (!ast.isObjectLiteralExpression(node)) return undefined;
  const found = node.properties.find((each) => 'name' in each && nameOf(each.name) === name);
  return found && ast.isPropertyAssignment(found) ? found.initializer : found;
};

const pathsIn = (node: ast.Node): readonly string[] =>
  descendants(node)
    .map(nameOf)
    .filter((text) => /^\/[\w./]*\w$/.test(text));

/** The path that the closest table entry or comparison around a response names. */
const routeOf = (node: ast.Node | undefined): string | undefined => {
  if (node === undefined) return undefined;
  const isBranch = ast.isPropertyAssignment(node) || ast.isConditionalExpression(node);
  return (isBranch ? pathsIn(node)[0] : undefined) ?? routeOf(node.parent);
};

const argumentsOf = (node: ast.Node, callee: string): readonly ast.Node[] => {
  if (!ast.isCallExpression(node)) return [];
  const { expression } = node;
  const name = nameOf(ast.isPropertyAccessExpression(expression) ? expression.name : expression);
  return name === callee ? [...node.arguments] : [];
};

const parametersIn = (node: ast.Node): readonly string[] => [
  ...argumentsOf(node, 'get').filter(ast.isStringLiteral).map(nameOf),
  ...argumentsOf(node, 'object')
    .filter(ast.isObjectLiteralExpression)
    .flatMap(({ properties }) =>
      properties.map((each) => ('name' in each ? nameOf(each.name) : '')),
    ),
];

/** Routes with their query parameters, and the JSON of routes, subcommands and notifications. */
export const httpAndJsonEntries = (): Readonly<Record<'routes' | 'json', readonly string[]>> => {
  const api = new API({ cwd: SRC });
  try {
    const project = api.createSnapshot({ openProjects: [CONFIG] }).getConfiguredProject(CONFIG)!;
    const keysOf = keyLister(project.checker);
    const keys = (subject: string, node: ast.Node | undefined) =>
      node === undefined ? [] : keysOf(node).map((key) => `${subject} $${key}`);
    const inFiles = (pattern: string, list: (node: ast.Node, file: string) => readonly string[]) =>
      globSync(pattern, { cwd: SRC }).flatMap((file) =>
        descendants(project.program.getSourceFile(join(SRC, file))!).flatMap((node) =>
          list(node, file),
        ),
      );
    const stem = (file: string) => basename(file, '.ts');
    return {
      routes: [
        ...inFiles(
          '{operator/{operator,serve/{http,telemetry}},ingestion/otlp/server/{http-export,grpc-call}}.ts',
          (node) => (ast.isStringLiteral(node) ? pathsIn(node) : []),
        ),
        ...inFiles(
          'operator/serve/{decisions,history,requests,series,telemetry,page}.ts',
          (node, file) =>
            parametersIn(node).map((name) => `/${stem(file).replace('page', '*')}?${name}`),
        ),
      ],
      json: [
        ...inFiles('operator/{operator,serve/*}.ts', (node, file) =>
          argumentsOf(node, 'json')
            .slice(1)
            .flatMap((body) => keys(routeOf(node) ?? `/${stem(file)}`, body)),
        ),
        // A subcommand is the file of its name in `commands/`, and the folder of its name.
        ...inFiles('cli/*/*.ts', (node, file) => {
          const name = file.startsWith('cli/commands/') ? stem(file) : (file.split('/')[1] ?? '');
          return propertyOf(node, 'print') ? keys(name, propertyOf(node, 'data')) : [];
        }),
        ...inFiles('control/notifications/formats/{webhook,alertmanager}.ts', (node, file) =>
          keys(stem(file), propertyOf(node, 'body')),
        ),
      ],
    };
  } finally {
    api.close();
  }
};
