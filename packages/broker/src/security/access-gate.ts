/**
 * The core's side of access control. While no rule exists, it lets everything pass, and the part `security` need not
 * be loaded. Requests that wait keep this object, so rules that arrive meanwhile apply to them too.
 */
import type { Settings } from '../config/settings.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { AccessService } from '../service-interfaces.ts';

export const needsAccessRules = (settings: Settings, image: MetadataImage): boolean =>
  image.acls.size > 0 || settings.broker['authorizer.class.name'] !== null;

export class AccessGate implements AccessService {
  readonly #settings: Settings;
  readonly #image: MetadataImage;
  #installed: AccessService | undefined;

  constructor(settings: Settings, image: MetadataImage) {
    this.#settings = settings;
    this.#image = image;
  }

  install(rules: AccessService): void {
    this.#installed = rules;
  }

  get version(): number {
    return this.#image.rights.version;
  }

  readonly onChange: AccessService['onChange'] = (listener) => this.#image.rights.listen(listener);

  readonly concerns: AccessService['concerns'] = (api) => this.#rules?.concerns(api) ?? false;

  readonly handle: AccessService['handle'] = (api, request, context, proceed) =>
    this.#rules ? this.#rules.handle(api, request, context, proceed) : proceed(request);

  readonly release: AccessService['release'] = (api, request, context, version, answer) =>
    this.#rules ? this.#rules.release(api, request, context, version, answer) : answer;

  readonly mayDo: AccessService['mayDo'] = (client, operation, resource) =>
    this.#rules?.mayDo(client, operation, resource) ?? true;

  readonly refusalAt: AccessService['refusalAt'] = (entrance, client, operation) =>
    this.#rules?.refusalAt(entrance, client, operation);

  readonly mayReachOut: AccessService['mayReachOut'] = (client) =>
    this.#rules?.mayReachOut(client) ?? false;

  readonly readableTopics: AccessService['readableTopics'] = (context, api) => {
    if (context.member !== undefined) return undefined;
    let isReadable: ((topic: string) => boolean) | undefined;
    return (topic) => (isReadable ??= this.#rules?.readableTopics(context, api))?.(topic) ?? true;
  };

  get #rules(): AccessService | undefined {
    if (this.#installed === undefined && needsAccessRules(this.#settings, this.#image))
      throw new Error('there are access rules, but the part that applies them does not run');
    return this.#installed;
  }
}
