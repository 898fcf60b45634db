// SPDX-License-Identifier: LGPL-2.1-or-later
// validate.mjs < {"document": …, "samples": [{"name", "schema", "value"}]}
//
// Validates an OpenAPI document, and each sample against its schema in that document. Prints one line per problem.
import { readFileSync } from 'node:fs';
import { Validator } from '@seriousme/openapi-schema-validator';
import Ajv from 'ajv/dist/2020.js';

// The document allows members that later versions add. Here they count as undocumented.
function closed(value) {
    return JSON.parse(JSON.stringify(value), (key, node) => (
        node?.type === 'object' && node.properties ? { additionalProperties: false, ...node } : node));
}

const { document, samples } = JSON.parse(readFileSync(0, 'utf8'));
const result = await new Validator().validate(structuredClone(document));
if (!result.valid)
    console.log(`document: ${JSON.stringify(result.errors)}`);

const ajv = new Ajv({ keywords: ['components'], strictTypes: false });
const checks = new Map();
for (const { name, schema, value } of samples) {
    const key = JSON.stringify(schema);
    const check = checks.get(key) ?? ajv.compile(closed({ ...schema, components: document.components }));
    checks.set(key, check);
    if (!check(value))
        console.log(`${name}: ${JSON.stringify(check.errors)} in ${JSON.stringify(value).slice(0, 400)}`);
}
