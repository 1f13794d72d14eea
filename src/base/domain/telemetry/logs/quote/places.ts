// SPDX-License-Identifier: Apache-2.0
/**
 * Removes user data from the addresses, paths and URLs in a quoted log line. The addresses of backends and the paths of
 * the program stay. The addresses of clients and the paths of their requests are dropped.
 */
import { MASK } from '../../../text/redaction/rule.ts';
import { type Context, DROPPED, namesCode } from './context.ts';
import { isAmbiguous, isPersonalNoun } from './vocabulary.ts';
import { isIdentifier, isProgramFile, knownPartsOf } from './words.ts';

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

/** Keeps the known words of a segment. After `users` or the like, a word that is also a name is one. */
const knownSegment = (segment: string, index: number, all: readonly string[]): string => {
  if (/^[.~]*$/.test(segment)) return segment;
  const isName = isAmbiguous(segment) && isPersonalNoun(all[index - 1] ?? '');
  return isName || /[@%]|^\d+$/.test(segment) ? DROPPED : knownPartsOf(segment);
};

/** A client chooses the path of a request, so only known words stay. */
const requestPath = (path: string): string => path.split('/').map(knownSegment).join('/');

/** Directories of programs and their settings. Below `/var/lib` and the like, only the first name is a program's. */
const PROGRAM_DIRECTORY =
  /^\/(?:etc|usr|opt|lib|lib64|bin|sbin|proc|sys|dev|run|bitnami|var\/run)\/|\/(?:node_modules|site-packages|vendor|config|bin)\//;
const STATE_DIRECTORY = /^\/var\/(?:lib|log|cache)\//;
/** The files below these directories belong to the program's users. */
const USERS_DIRECTORY =
  /^(?:uploads?|avatars|attachments|documents|invoices|exports|media|files)$/i;
const DOCUMENT = /\.(?:pdf|docx?|xlsx?|csv|odt|jpe?g|png|gif|heic|webp|mp[34]|eml|vcf)$/i;
/** The `@` of a package scope, and the version in `pq@v1.10.9`. */
const PACKAGE_MARKS = /^@|@v?\d+\.\d+\.\d+$/g;

/** Keeps the names in the path of a program's file. Of any other file, only known words stay. */
const filePath = (path: string, namesProgram = false): string => {
  const segments = path.split('/');
  const isCode = isProgramFile(path);
  const hasNames = namesProgram || isCode || PROGRAM_DIRECTORY.test(path);
  const usersIndex = segments.findIndex(
    (segment) => isPersonalNoun(segment) || USERS_DIRECTORY.test(segment),
  );
  const shownSegment = (segment: string, index: number): string => {
    const extension = DOCUMENT.exec(segment)?.[0];
    if (extension !== undefined) return DROPPED + extension;
    const mayNameUser =
      usersIndex >= 0 &&
      (isCode ? index === usersIndex + 1 && index < segments.length - 1 : index > usersIndex);
    const mayBeName = !mayNameUser && (hasNames || (index === 3 && STATE_DIRECTORY.test(path)));
    return mayBeName && isIdentifier(segment.replace(PACKAGE_MARKS, ''))
      ? segment
      : knownSegment(segment, index, segments);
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
  if (namesCode(context)) return filePath(path, true);
  if (FILE_SYSTEM.test(path) || isProgramFile(path) || context.isAboutFile) return filePath(path);
  // Java writes `db/10.0.0.5:5432`.
  const [, name = '', ip] = /^([a-z\d.-]*)\/(\d+(?:\.\d+){3})$/.exec(path) ?? [];
  if (ip !== undefined)
    return isBackendAddress(ip, context) ? path : `${knownPartsOf(name)}/${DROPPED}`;
  return requestPath(path);
};

export const urlWithoutData = (url: string): string => {
  const [, scheme = '', authority = '', path = '', rest = ''] =
    /^([^/]*\/\/)([^/?#]*)([^?#]*)(.*)$/s.exec(url) ?? [];
  if (scheme === 'file://') return scheme + filePath(path);
  const host = authority.slice(authority.lastIndexOf('@') + 1);
  const login = host === authority ? '' : `${MASK}@`;
  // The path of a database's URL is its name.
  const namesDatabase = !/^(?:http|ws|s3|gs|ftp)/i.test(scheme) && /^\/[\w-]*$/.test(path);
  const shownPath = namesDatabase ? filePath(path, true) : requestPath(path);
  return scheme + login + host + shownPath + (rest === '' ? '' : rest.charAt(0) + MASK);
};
