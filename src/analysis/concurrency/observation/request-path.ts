// SPDX-License-Identifier: Apache-2.0
/** Splits a request's path into the route, which is safe to show, and the ids, which are not. */

const MAX_ROUTE_CHARS = 120;
const MAX_IDS = 4;
/** Numbers, UUIDs, tokens and addresses, but not the version of an API. */
const LOOKS_LIKE_ID = /^(?!v\d+(?:(?:alpha|beta)\d*)?$).*[\d@%]/i;
/** `{id}`, `<int:id>`, `:id`, `[id]` */
const PLACEHOLDER = /^[{<:[]/;
/** Segments that take the place of an id, but mean a different row for each user. */
const NO_ID = /^(?:0+|me|my|mine|self|current|new|default|null|undefined)$/i;

/** Returns the path of a URL or a request target, without its query. */
export const pathOf = (target: string): string => target.replace(/^\w+:\/\/[^/]*|[?#].*/gs, '');

/** Returns the method and the template. Without a template it is the span's name, which can contain a real path. */
export const routeOf = (method: string, template: string, spanName: string): string => {
  if (template !== '') return `${method} ${template}`.trim().slice(0, MAX_ROUTE_CHARS);
  const [first = '', ...segments] = spanName.replace(/\?.*/s, '').split('/');
  const masked = segments.map((each) => (LOOKS_LIKE_ID.test(each) ? '*' : each));
  return [first, ...masked].join('/').slice(0, MAX_ROUTE_CHARS);
};

export const idsInPath = (path: string, template: string): string[] => {
  const [segments, parts] = [path, template].map((each) => each.split('/').filter(Boolean)) as [
    string[],
    string[],
  ];
  // A router that is mounted below a prefix may report only the end of the template.
  const shift = parts.length - segments.length;
  const isId = (segment: string, at: number): boolean =>
    !NO_ID.test(segment) &&
    !parts.includes(segment) &&
    (PLACEHOLDER.test(parts[at + shift] ?? '') || LOOKS_LIKE_ID.test(segment));
  return segments.filter(isId).slice(-MAX_IDS);
};
