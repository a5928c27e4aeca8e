// Asks the compiler for every parameter of the public API that takes options. It begins at the entry points of the
// package, and follows their classes, interfaces, properties and results.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { API, SignatureKind, SymbolFlags, TypeFlags } from 'typescript/sync';
import { root } from '../tree.mjs';

/**
 * Returns `{ name, type, options }` for each parameter. `name` has the package, the function and the position, as in
 * "client: Bus.send 2". `type` is the name of the parameter's type, and `options` has the keys of that type.
 */
export function optionParameters(entries) {
  // The compiler finds the types of Node only from a folder in the repository.
  const folder = mkdtempSync(join(root, 'node_modules/.options-'));
  const api = new API({ cwd: root });
  try {
    const files = entries.map((path) => join(root, path));
    const config = join(folder, 'tsconfig.json');
    const compilerOptions = { composite: false, lib: ['esnext', 'dom'], types: ['node'] };
    const base = join(root, 'tsconfig.base.json');
    writeFileSync(config, JSON.stringify({ extends: base, compilerOptions, files }));
    const { checker, program } = api
      .createSnapshot({ openProjects: [config] })
      .getConfiguredProject(config);
    const search = new Search(checker);
    for (const file of files) search.addModule(program.getSourceFile(file));
    return search.run();
  } finally {
    api.close();
    rmSync(folder, { recursive: true });
  }
}

const packageOf = ({ path }) => /\/packages\/([\w-]+)\/src\//.exec(path)?.[1];
const isOurs = (symbol) => symbol?.declarations.some(packageOf) === true;
const isOptional = ({ flags }) => (flags & SymbolFlags.Optional) !== 0;

class Search {
  #checker;
  /** The types to look at, each with the name under which it was found. */
  #waiting = [];
  #seen = new Set();
  #found = new Map();

  constructor(checker) {
    this.#checker = checker;
  }

  addModule(file) {
    const checker = this.#checker;
    for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(file))) {
      const { name, flags } = exported;
      const symbol = flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      if (symbol.flags & SymbolFlags.Value)
        this.#waiting.push([name, checker.getTypeOfSymbol(symbol)]);
      if (symbol.flags & (SymbolFlags.Interface | SymbolFlags.Class))
        this.#waiting.push([name, checker.getDeclaredTypeOfSymbol(symbol)]);
    }
  }

  run() {
    // The loop also visits the types that it adds.
    for (const [name, type] of this.#waiting)
      for (const object of this.#objectsIn(type)) this.#visit(name, object);
    return [...this.#found.values()];
  }

  #isNew(id) {
    return !this.#seen.has(id) && this.#seen.add(id);
  }

  /** Returns the object types that a value of `type` can have. For `Promise<T>` and `T[]`, these are those of `T`. */
  #objectsIn(type) {
    const checker = this.#checker;
    if (type === undefined) return [];
    if (type.isUnionType()) return type.getTypes().flatMap((it) => this.#objectsIn(it));
    if (type.flags & TypeFlags.Substitution) return this.#objectsIn(type.getBaseType());
    if (type.flags & TypeFlags.TypeParameter)
      return this.#objectsIn(checker.getBaseConstraintOfType(type));
    if (type.isTypeReference() && !isOurs(type.getSymbol()))
      return checker.getTypeArguments(type).flatMap((it) => this.#objectsIn(it));
    return type.flags & (TypeFlags.Object | TypeFlags.Intersection) ? [type] : [];
  }

  #visit(foundAs, instance) {
    const checker = this.#checker;
    const type = instance.isTypeReference() ? instance.getTarget() : instance;
    if (!this.#isNew(type.id)) return;
    const symbol = type.getAliasSymbol() ?? type.getSymbol();
    const hasName = symbol?.flags & (SymbolFlags.Type & ~SymbolFlags.TypeLiteral);
    const owner = hasName ? symbol.name : foundAs;
    this.#visitSignatures(foundAs, type, SignatureKind.Call);
    this.#visitSignatures(`new ${owner}`, type, SignatureKind.Construct);
    for (const member of checker.getPropertiesOfType(type)) {
      if (!isOurs(member) || /^(#|__)/.test(member.name)) continue;
      const [{ path, index }] = member.declarations;
      if (this.#isNew(`${path} ${index}`))
        this.#waiting.push([`${owner}.${member.name}`, checker.getTypeOfSymbol(member)]);
    }
  }

  #visitSignatures(name, type, kind) {
    const checker = this.#checker;
    for (const signature of checker.getSignaturesOfType(type, kind)) {
      const from = signature.declaration && packageOf(signature.declaration);
      if (from === undefined) continue;
      this.#waiting.push([`${name}()`, checker.getReturnTypeOfSignature(signature)]);
      for (const [at, parameter] of signature.getParameters().entries())
        for (const object of this.#objectsIn(this.#typeOfOptions(parameter)))
          this.#note(`${from}: ${name} ${at}`, parameter, object);
    }
  }

  /** A parameter `optionsOf` is a function that returns the options. */
  #typeOfOptions(parameter) {
    const checker = this.#checker;
    const type = checker.getTypeOfSymbol(parameter);
    if (parameter.name !== 'optionsOf') return type;
    return checker.getReturnTypeOfSignature(
      checker.getSignaturesOfType(type, SignatureKind.Call)[0],
    );
  }

  /** An object takes options if it is called so, or if one of its keys may be left out and so may be misspelt unnoticed. */
  #note(name, parameter, object) {
    const keys = this.#checker.getPropertiesOfType(object);
    const symbol = object.getAliasSymbol() ?? object.getSymbol();
    const isPlain = !(symbol?.flags & SymbolFlags.Class) && keys.length > 0 && keys.every(isOurs);
    if (!isPlain || !(parameter.name === 'options' || keys.some(isOptional))) return;
    const type = /^\w*/.exec(this.#checker.typeToString(object))[0];
    const known = this.#found.get(name)?.options ?? [];
    const options = [...new Set([...known, ...keys.map((key) => key.name)])];
    this.#found.set(name, { name, type, options });
  }
}
