// SPDX-License-Identifier: Apache-2.0
/** Turns the labels of a declared metric into the attributes of a canonical series. */
import { GRPC_STATUS, grpcStatusOf, responseCode } from '../../analysis/requests/status-codes.ts';
import type { Declaration, Matcher, RequestLabels } from './declaration.ts';

type Labels = Readonly<Record<string, string>>;

const [HTTP_CODE, GRPC_CODE] = ['http.response.status_code', 'rpc.status_code'];
/** Prometheus' own requests are no work. */
const SCRAPE = /^(?:GET )?\/?metrics\/?$/;

export const isStatus = (attribute: string): boolean =>
  attribute === HTTP_CODE || attribute === GRPC_CODE;

/** The value of the first of some labels that a series has; empty: it has none. */
export const firstOf = (names: readonly string[], labels: Labels): string =>
  names.map((name) => labels[name]).find((value) => typeof value === 'string' && value !== '') ??
  '';

const PATTERNS = new WeakMap<Matcher, RegExp>();

const matches = (matcher: Matcher, labels: Labels): boolean => {
  const [label, operator, text] = matcher;
  const pattern = PATTERNS.getOrInsertComputed(matcher, () => new RegExp(`^(?:${text})$`, 's'));
  return pattern.test(labels[label] ?? '') === (operator === '=~');
};

const httpStatus = (text: string, { takesWords, backend }: RequestLabels): string | undefined => {
  // It matters that this may be the proxy's own 502 or 503.
  if (backend && /^5xx$/i.test(text)) return '5xx';
  if (/^[1-5](?:\d\d|xx)$/i.test(text)) return text.replace(/xx/i, '00');
  if (takesWords && /^(?:ok|success)$/i.test(text)) return '200';
  return takesWords && /^(?:error|fail|failed|failure)$/i.test(text) ? '500' : undefined;
};

/** Go writes `DeadlineExceeded` and `Canceled`. */
const grpcStatus = (text: string): string | undefined =>
  GRPC_STATUS[grpcStatusOf(text.replace(/([a-z])([A-Z])/g, '$1_$2').toLowerCase())];

/** The canonical status of a series; empty: it has none. */
export const statusOf = (requests: RequestLabels, labels: Labels): string => {
  const parse = requests.protocol === 'grpc' ? grpcStatus : httpStatus;
  // Envoy writes a class as its first digit.
  const textOf = (name: string) =>
    name.endsWith('_class')
      ? firstOf([name], labels).replace(/^\d$/, '$&xx')
      : firstOf([name], labels);
  return requests.status.map((name) => parse(textOf(name), requests)).find(Boolean) ?? '';
};

/** The backend that a proxy's series is about; empty: it names none. */
export const backendOf = ({ requests, namespace }: Declaration, labels: Labels): string => {
  const parts = [...(namespace ? [namespace] : []), requests?.backend ?? []].map((each) =>
    firstOf(each, labels),
  );
  return parts.includes('') ? '' : parts.join('/');
};

/** The Prometheus Operator puts the name of the scraped port in `endpoint`. */
const routeOf = ({ route }: RequestLabels, labels: Labels): string =>
  firstOf(
    route.filter((name) => name !== 'endpoint' || labels[name]?.includes('/')),
    labels,
  );

const ofRequests = (
  declaration: Declaration,
  requests: RequestLabels,
  labels: Labels,
): Labels | undefined => {
  const [status, route] = [statusOf(requests, labels), routeOf(requests, labels)];
  const isGrpc = requests.protocol === 'grpc';
  if (requests.backend !== undefined) {
    const backend = backendOf(declaration, labels);
    const code = isGrpc && status !== '' ? `${responseCode(0, grpcStatusOf(status))}` : status;
    return backend === '' ? undefined : { 'proxy.backend': backend, [HTTP_CODE]: code };
  }
  if (isGrpc)
    return {
      'rpc.method': [labels['grpc_service'], route].filter(Boolean).join('/'),
      [GRPC_CODE]: status,
    };
  if (SCRAPE.test(route)) return undefined;
  const method = labels['method']?.toUpperCase() ?? '';
  return { 'http.request.method': method, 'http.route': route, [HTTP_CODE]: status };
};

/** `undefined`: the series is not read. */
export const declaredAttributes = (
  declaration: Declaration,
  labels: Labels,
): Map<string, string> | undefined => {
  const { where, requests, labels: kept = [] } = declaration;
  if (![...where, ...(requests?.served ?? [])].every((matcher) => matches(matcher, labels)))
    return undefined;
  if (requests === undefined)
    return new Map([
      ...Object.entries(labels).filter(([name]) => name !== 'namespace'),
      ...kept.map((name) => [name, firstOf([name], labels)] as const),
    ]);
  const attributes = ofRequests(declaration, requests, labels);
  return attributes && new Map(Object.entries(attributes).filter(([, value]) => value !== ''));
};

/** The labels that name the backend of a proxy's series. */
export const backendLabels = ({ requests, namespace = [] }: Declaration): readonly string[] =>
  requests?.backend ? [...requests.backend, ...namespace] : [];

/** The labels that {@link declaredAttributes} needs of a series that is known to match. */
export const usedLabels = (declaration: Declaration): readonly string[] => {
  const { where, requests, labels = [] } = declaration;
  const required = where.filter(([, operator]) => operator === '=~').map(([label]) => label);
  if (requests === undefined) return [...required, ...labels];
  const operation = [...requests.route, requests.protocol === 'grpc' ? 'grpc_service' : 'method'];
  return [
    ...required,
    ...requests.status,
    ...(requests.served ?? []).map(([label]) => label),
    ...(requests.backend ? backendLabels(declaration) : operation),
  ];
};
