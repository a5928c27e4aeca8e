// Gives the internal members of the rooms' client short names in the package for pages. A minifier cannot know which
// members are internal. Here every doubt keeps a name: docs/internals/package.md has the rules.
import { readFileSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { parseSync } from 'rolldown/utils';
import { root } from '../tree.mjs';

/** Only these files are changed. The client's other files declare what is public, stored or sent. */
const INSIDE = new RegExp(
  `/packages/(${[
    'rooms/src/client/(front|session|store|timer|connect|storage/(fenced|kept|memory))',
    'rooms/src/(mutations/(predict|known-rows)|preload/(preloaded-store|query|selections|stores))',
    'web/src/(rooms/(?!page-api)|users|tabs/election)',
    'transport/src/(http/(client-connection|fallback|requests)|websocket/(client|to-the-edge))',
  ].join('|')})`,
);
/** The packages whose code or types can meet the client's objects. */
const AROUND =
  'actors client/src/bus client/src/errors client/src/machines ports react rooms state transport web yjs';
/** These are at the other end of a connection, unless they import the client. */
const SERVER = /\/(rooms\/src\/(server|store|operator)|actors\/src\/host)\//;
const IMPORT_OF_CLIENT = /(\.\.|rooms)\/client\b/;
const NOT_BUILT = /\/(node_modules|dist)\/|\b(test|testing)\b/;
/**
 * Members that are never stored or sent, and whose names occur elsewhere only by chance. A test has the compiler check
 * the renamed code against the code around it.
 */
const NAMESAKES =
  `abandon admit adopt assigned cache caughtUp checked confirmed content counts decide denial diff
  disconnect drop due ended ending failures finish flushed forget hasCredentials height hold interests
  isAwaited isFinal isNeeded isOpen isProven isShared isWaiting isWanted items late listen listener listeners
  loading mirror onLive onMessage onProblem onSent onUnstored onUpdate opened outbox phase prepare
  problem rank refresh release released restart retry review running save scan seen sender server show
  shown snapshot steps store storeOf tell topicOf touched unstored until urgent use wanted welcome
  written`.split(/\s+/);
const LETTERS = [...'etsironahldcufpmwvgybkxjqzETSIRONAHLDCUFPMWVGYBKXJQZ'];

export const isInside = (path) => INSIDE.test(path.replaceAll('\\', '/'));

/** The code of the client and of all that is around it, by path. */
export function readSources() {
  const paths = AROUND.split(' ').flatMap((name) => {
    const folder = `packages/${name.includes('/') ? name : `${name}/src`}`;
    return readdirSync(join(root, folder), { recursive: true }).map(
      (file) => `/${folder}/${file.replaceAll('\\', '/')}`,
    );
  });
  return paths
    .filter((path) => path.endsWith('.ts') && !NOT_BUILT.test(path))
    .map((path) => [path, readFileSync(join(root, path), 'utf8')])
    .filter(([path, code]) => !SERVER.test(path) || IMPORT_OF_CLIENT.test(code));
}

/** Returns a map from each internal name to its short one. */
export function shortNamesOf(sources) {
  const kept = platformNames();
  const classes = new Set(
    sources.flatMap(
      ([path, code]) => (isInside(path) && code.match(/(?<=^export class )\w+/gm)) || [],
    ),
  );
  const members = new Set();
  const uses = new Map();
  for (const [path, code] of sources) {
    const isOwn = isInside(path);
    visit(programOf(code), (node, parent) => {
      const name = memberIn(node)?.name;
      const text = node.type === 'Literal' ? node.value : node.value?.cooked;
      if (text?.length > 1) kept.add(text);
      else if (name === undefined) return;
      else if (!isOwn || isData(parent, classes)) kept.add(name);
      else if (parent.type === 'ClassBody' || node.type.endsWith('Signature')) members.add(name);
      if (isOwn && name) uses.set(name, (uses.get(name) ?? 0) + 1);
    });
  }
  const free = ['', ...LETTERS]
    .flatMap((first) => LETTERS.map((last) => first + last))
    .filter((name) => !uses.has(name) && !kept.has(name));
  const internal = [...uses.keys()]
    .filter((name) => NAMESAKES.includes(name) || (members.has(name) && !kept.has(name)))
    .filter((name) => /^[a-z]\w\w/.test(name))
    .sort()
    .sort((one, other) => uses.get(other) - uses.get(one));
  return new Map(internal.map((name, at) => [name, free[at]]));
}

/** Also drops the declarations of fields without a value. Keeps the lines, for the source map. */
export function withShortNames(code, names) {
  const edits = [];
  visit(programOf(code), (node) => {
    const { name, start, end } = memberIn(node) ?? {};
    for (const { literal } of keysInType(node))
      if (names.has(literal?.value))
        edits.push([literal.start, literal.end, `'${names.get(literal.value)}'`]);
    if (
      name &&
      node.type === 'PropertyDefinition' &&
      !(node.value || node.override || node.declare || node.definite)
    )
      edits.push([node.start, node.start, 'declare ']);
    if (names.has(name))
      edits.push([start, end, names.get(name) + (node.shorthand ? `: ${name}` : '')]);
  });
  return edits
    .reverse()
    .sort(([one], [other]) => other - one)
    .reduce((text, [start, end, short]) => text.slice(0, start) + short + text.slice(end), code);
}

/** Throws if a declaration of the client is among the package's types, and has a member with a short name. */
export function assertInternal(names, sources, types) {
  const own = new Set(
    sources.flatMap(([path, code]) =>
      isInside(path) ? declaredIn(code).map(([name]) => name) : [],
    ),
  );
  for (const [owner, declaration] of types.flatMap(declaredIn))
    if (own.has(owner))
      visit(declaration, (node) => {
        const name = memberIn(node)?.name;
        if (names.has(name))
          throw new Error(
            `${owner}.${name} is public, but pages would get a short name: declare it in api.ts`,
          );
      });
}

/** The keys in `Pick<T, 'a' | 'b'>`, `Omit<T, 'a'>` and `T['a']`. */
function keysInType({ indexType, typeName, expression, typeArguments }) {
  const isPart = ['Pick', 'Omit'].includes((typeName ?? expression)?.name);
  const keys = isPart ? typeArguments.params[1] : indexType;
  return keys?.types ?? (keys ? [keys] : []);
}

/** What holds neither a function nor an object of the client's `classes` can be stored, or sent to another tab. */
function isData({ type, body, members = body }, classes) {
  const isFunction = (member) =>
    !member.optional &&
    (member.type === 'TSMethodSignature' ||
      member.typeAnnotation?.typeAnnotation.type === 'TSFunctionType');
  const isInstance = (member) => classes.has(member.typeAnnotation?.typeAnnotation.typeName?.name);
  return (
    (type === 'TSInterfaceBody' || type === 'TSTypeLiteral') &&
    !members.some(isFunction) &&
    !members.some(isInstance)
  );
}

/** The members that JavaScript and browsers have, according to TypeScript. */
function platformNames() {
  const compiler = `@typescript/typescript-${process.platform}-${process.arch}/package.json`;
  const folder = join(dirname(createRequire(import.meta.url).resolve(compiler)), 'lib');
  const files = readdirSync(folder).filter((name) => /^lib\.es.*\.d\.ts$/.test(name));
  const text = ['lib.dom.d.ts', ...files].map((name) => readFileSync(join(folder, name))).join();
  return new Set(text.replaceAll(/\/\*[^]*?\*\//g, '').match(/\w\w+(?=[?:(<])/g));
}

/** The bundler of the types appends `$1` to a name that occurs twice. */
const declaredIn = (code) =>
  programOf(code).body.flatMap((statement) => {
    const node = statement.declaration ?? statement;
    return (node.declarations ?? [node]).flatMap((it) =>
      it.id?.name ? [[it.id.name.split('$')[0], it]] : [],
    );
  });

/** The identifier with which a node declares, sets or reads a member. */
function memberIn({ type, left, right, computed, key, property = key }) {
  if (type === 'TSQualifiedName' && left.type === 'ThisExpression') return right;
  return !computed && property?.type === 'Identifier' ? property : undefined;
}

function programOf(code) {
  const { program, errors } = parseSync('source.ts', code);
  if (errors.length > 0) throw new Error(`${errors[0].message}\n${errors[0].codeframe}`);
  return program;
}

export function visit(node, see, parent) {
  if (typeof node !== 'object' || node === null) return;
  if (node.type) see(node, parent);
  for (const name in node) visit(node[name], see, node.type ? node : parent);
}
