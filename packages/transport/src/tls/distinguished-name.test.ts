/**
 * Tests that Odradek formats the distinguished name in a certificate exactly as Java does. The format matters because
 * Kafka's ACLs contain names in Java's format.
 */
import { describe, expect, it } from 'vitest';
import { readNodes } from './der.ts';
import { formatName } from './distinguished-name.ts';

/** Names in DER, and what Java's X500Principal.getName() returns for them. */
const NAMES_OF_JAVA = [
  [
    '30313110300e060355040a13074578616d706c65310d300b060355040b130473686f70310e300c06035504031305616c696365',
    'CN=alice,OU=shop,O=Example',
  ],
  [
    '302e3110300e060355040a13074578616d706c65311a301806035504030c11612c623d632b643c653e6623673b685c69',
    String.raw`CN=a\,b\=c\+d\<e\>f\#g\;h\\i,O=Example`,
  ],
  [
    '304a310b30090603550406130244453110300e06035504081307426176617269613111300f06035504030c085a6fc3ab202271223116301406092a864886f70d01090116076140782e6f7267',
    String.raw`1.2.840.113549.1.9.1=#16076140782e6f7267,CN=Zoë \"q\",ST=Bavaria,C=DE`,
  ],
  [
    '307e310a30080603550405130137310d300b060355040c1304626f7373310a300806035504091301793111300f060a0992268993f22c64010113017831133011060a0992268993f22c64011916036f726731173015060a0992268993f22c64011916076578616d706c653114300806035504031301613008060355040b130162',
    'CN=a+OU=b,DC=example,DC=org,UID=x,STREET=y,2.5.4.12=#1304626f7373,2.5.4.5=#130137',
  ],
  [
    '3024310b3009060355040a0c022378311530130603550403130c206c65616420747261696c20',
    String.raw`CN=\ lead trail\ ,O=\#x`,
  ],
] as const;

describe('a distinguished name', () => {
  it.each(NAMES_OF_JAVA)('%s is written as Java writes it', (hex, text) => {
    const [name] = readNodes(Buffer.from(hex, 'hex'));
    expect(formatName(name!)).toBe(text);
  });

  it('loses no bytes, so that two users cannot get one name', () => {
    const nameOf = (attribute: string): string => {
      const wrap = (tag: string, hex: string): string =>
        tag + (hex.length / 2).toString(16).padStart(2, '0') + hex;
      return formatName(
        readNodes(Buffer.from(wrap('30', wrap('31', wrap('30', attribute))), 'hex'))[0]!,
      );
    };
    expect(['06035504031401fc', '06035504031401f6'].map(nameOf)).toEqual(['CN=ü', 'CN=ö']);
    expect(() => nameOf('06035504030c01fc')).toThrow('invalid characters');
    expect(nameOf(`060a69${'ff'.repeat(8)}7f0500`)).toBe(`2.25.${2n ** 63n - 1n}=#0500`);
  });
});
