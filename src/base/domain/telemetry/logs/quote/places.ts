// SPDX-License-Identifier: Apache-2.0
/**
 * Removes user data from the addresses, paths and URLs in a quoted log line. The addresses of backends and the paths of
 * the program stay. The addresses of clients and the paths of their requests are dropped.
 */
import { MASK } from '../../../text/redaction/rule.ts';
import { type Context, DROPPED, namesCode } from './context.ts';
import { hasOnlyKnownWords, isIdentifier, isProgramFile } from './words.ts';

const LOCAL_ADDRESS = /^(?:127\.|0\.0\.0\.0$|::1?$)/;
const PRIVATE_ADDRESS = /^(?:10\.|192\.168\.|172\.(?:1[6-9]|2\d|3[01])\.|f[cd][\da-f]{2}:)/i;
/** Text before the address of a client: `client: `, `from `, `remote_addr=`. */
const CLIENT_BEFORE = /(?:client|(?<!reading )from|remote|peer|forwarded|\bip)[\w-]{0,8}\W{1,4}$/i;
/** Text before the address of a server: `dial tcp `, `ECONNREFUSED `, `connecting to `. */
const DIALED_BEFORE = /(?:\bdial \w+|\bE[A-Z]{7,11}|\bconnect\w* to|:\/\/)\W{0,2}$/;
/** Captures the port after an address: `:5432`, `, port 5432`. */
const PORT_AFTER = /^(?:\]?:|\W{1,4}port[ =])(\d{1,5})/;
/** Higher ports are ephemeral, so they belong to clients. */
const MAX_SERVER_PORT = 32_767;

export const isBackendAddress = (ip: string, { before, after, server }: Context): boolean => {
  if (LOCAL_ADDRESS.test(ip) || DIALED_BEFORE.test(before)) return true;
  if (CLIENT_BEFORE.test(before)) return false;
  const port = Number(PORT_AFTER.exec(after)?.[1] ?? 0);
  if (port > MAX_SERVER_PORT) return false;
  return ip.toLowerCase() === server || (port > 0 && PRIVATE_ADDRESS.test(ip));
};

const isRouteWord = (segment: string, index: number): boolean =>
  hasOnlyKnownWords(segment) || (index === 1 && /^[a-z]{1,16}$/.test(segment));

/** A client chooses the path of a request, so only its first word and common words stay. */
const requestPath = (path: string): string =>
  path
    .split('/')
    .map((segment, index) => (isRouteWord(segment, index) ? segment : DROPPED))
    .join('/');

/** The files below these directories belong to the program's users. */
const USERS_DIRECTORY =
  /^(?:uploads?|customers?|users|accounts|avatars|attachments|documents|invoices|exports|profiles|sessions|tenants)$/i;
const DOCUMENT = /\.(?:pdf|docx?|xlsx?|odt|jpe?g|png|gif|heic|webp|mp[34]|eml|vcf)$/i;
/** The `@` of a package scope, and the version in `pq@v1.10.9`. */
const PACKAGE_MARKS = /^@|@v?\d+\.\d+\.\d+$/g;

/** Keeps the segments of a file path that look like code or configuration, and drops those that may name a user. */
const filePath = (path: string): string => {
  const segments = path.split('/');
  const isCode = /\.(?:[cm]?[jt]sx?|py|rb|go|php|erb|html)$/.test(path);
  const usersDirectoryIndex = isCode
    ? -1
    : segments.findIndex((segment) => USERS_DIRECTORY.test(segment));
  const shownSegment = (segment: string, index: number): string => {
    const extension = DOCUMENT.exec(segment)?.[0];
    if (/^[.~]*$/.test(segment) || hasOnlyKnownWords(segment)) return segment;
    if (extension !== undefined) return DROPPED + extension;
    const isHome = index === 2 && segments[1] === 'home';
    if (isHome || (usersDirectoryIndex >= 0 && index > usersDirectoryIndex)) return DROPPED;
    const isShortNumber = /^\d{1,5}$/.test(segment);
    return isShortNumber || isIdentifier(segment.replace(PACKAGE_MARKS, '')) ? segment : DROPPED;
  };
  return segments.map(shownSegment).join('/');
};

/** The start of a file path, as opposed to the path of a request: `./`, `~/`, `/etc/`. */
const FILE_SYSTEM =
  /^(?:\.{1,2}|~|\/(?:app|bin|bitnami|code|config|data|dev|etc|go|home|lib|mnt|opt|proc|root|run|sbin|src|srv|sys|tmp|usr|var|workspace))(?:\/|$)/;
/** Text before the path of a request: `GET `, `url=`. */
const REQUEST_BEFORE =
  /\b(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS|ur[il]|route|link|request|Exception on|Server Error|Not Found)\W{1,4}$/;
/** Words with a slash that are not paths: `HTTP/1.1`, `i/o`, `n/a`, `1/3`. */
const WORDS_WITH_SLASH = /^(?:HTTP\/\d(?:\.\d)?|[iI]\/[oO]|[nN]\/[aA]|\d{1,2}\/\d)$/;

export const pathWithoutData = (path: string, context: Context): string => {
  if (WORDS_WITH_SLASH.test(path)) return path;
  if (REQUEST_BEFORE.test(context.before)) return requestPath(path);
  const isFile =
    FILE_SYSTEM.test(path) || isProgramFile(path) || context.isAboutFile || namesCode(context);
  if (isFile) return filePath(path);
  // Java writes `db/10.0.0.5:5432`.
  const [, name, ip] = /^([a-z\d.-]*)\/(\d+(?:\.\d+){3})$/.exec(path) ?? [];
  if (ip !== undefined) return `${name}/${isBackendAddress(ip, context) ? ip : DROPPED}`;
  return requestPath(path);
};

export const urlWithoutData = (url: string, context: Context): string => {
  const [, scheme = '', authority = '', path = '', rest = ''] =
    /^([^/]*\/\/)([^/?#]*)([^?#]*)(.*)$/s.exec(url) ?? [];
  if (scheme === 'file://') return scheme + filePath(path);
  const host = authority.slice(authority.lastIndexOf('@') + 1);
  const login = host === authority ? '' : `${MASK}@`;
  // The path of a database's URL is its name.
  const namesDatabase = !/^(?:http|ws|s3|gs|ftp)/i.test(scheme) && /^\/[\w-]*$/.test(path);
  const shownPath = namesDatabase ? pathWithoutData(path, context) : requestPath(path);
  return scheme + login + host + shownPath + (rest === '' ? '' : rest.charAt(0) + MASK);
};
