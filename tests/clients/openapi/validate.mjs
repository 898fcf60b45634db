// SPDX-License-Identifier: LGPL-2.1-or-later
// validate.mjs < {"document": …, "samples": [{"name", "schema", "value"}], "isOpen": false}
//
// Validates an OpenAPI document, and each sample against its schema in that document. Prints one
// line per problem.
import { json } from 'node:stream/consumers';
import { Validator } from '@seriousme/openapi-schema-validator';
import Ajv from 'ajv/dist/2020.js';

// The document allows members that later versions add. Without `isOpen` they count as undocumented.
function closed(value) {
  return JSON.parse(JSON.stringify(value), (key, node) => {
    if (node?.type !== 'object' || !node.properties) return node;
    // A closed schema would refuse the members of one that extends it, so the two are merged.
    const base = document.components.schemas[node.allOf?.[0].$ref?.split('/').at(-1)];
    const merged = base && {
      ...base,
      properties: { ...closed(base).properties, ...node.properties },
    };
    return { additionalProperties: false, ...(merged ?? node) };
  });
}

const { document, samples, isOpen } = await json(process.stdin);
const result = await new Validator().validate(structuredClone(document));
if (!result.valid) console.log(`document: ${JSON.stringify(result.errors)}`);

const ajv = new Ajv({ keywords: ['components'], strictTypes: false, inlineRefs: false });
const prepare = (schema) => (isOpen ? schema : closed(schema));
// As a schema of their own, the components are compiled only once.
ajv.addSchema(prepare({ components: document.components }), 'api');
const checks = new Map();
for (const { name, schema, value } of samples) {
  const key = JSON.stringify(schema);
  const check =
    checks.get(key) ?? ajv.compile(prepare(JSON.parse(key.replaceAll('"#/', '"api#/'))));
  checks.set(key, check);
  if (!check(value))
    console.log(
      `${name}: ${JSON.stringify(check.errors)} in ${JSON.stringify(value).slice(0, 400)}`,
    );
}
