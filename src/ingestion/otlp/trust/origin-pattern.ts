// SPDX-License-Identifier: Apache-2.0
/** A scheme, a host that may begin with `*.`, perhaps a port; nothing behind. */
const PATTERN =
  /^[a-z][a-z0-9+.-]*:\/\/((\*\.)?[a-z0-9_-]+(\.[a-z0-9_-]+)*|\[[0-9a-f:.]+\])(:[0-9]{1,5})?$/i;

/**
 * Tells whether a text can stand for origins of web pages: `https://shop.example.com`,
 * `http://localhost:8080`, or `https://*.example.com` for every host below.
 */
export const isOriginPattern = (text: string): boolean => PATTERN.test(text);

/** What a wildcard may stand for: labels of a host, never `user@` or a path. */
const LABELS = /^[a-z0-9_-]+(\.[a-z0-9_-]+)*$/;

/**
 * Makes a test for origins. A wildcard stands for one or more labels of the host; the scheme and the
 * port must be the same. Case does not matter.
 * @throws RangeError when a pattern is none
 */
export const originMatcher = (patterns: readonly string[]): ((origin: string) => boolean) => {
  const exact = new Set<string>();
  const wild: { readonly before: string; readonly after: string }[] = [];
  for (const pattern of patterns) {
    if (!isOriginPattern(pattern)) throw new RangeError(`${pattern} is not an origin`);
    const text = pattern.toLowerCase();
    const star = text.indexOf('*');
    if (star === -1) exact.add(text);
    else wild.push({ before: text.slice(0, star), after: text.slice(star + 1) });
  }
  return (origin) => {
    const text = origin.toLowerCase();
    if (exact.has(text)) return true;
    return wild.some(
      ({ before, after }) =>
        text.length > before.length + after.length &&
        text.startsWith(before) &&
        text.endsWith(after) &&
        LABELS.test(text.slice(before.length, -after.length)),
    );
  };
};
