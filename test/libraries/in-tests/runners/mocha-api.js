/** Starts Mocha from a script, as a project does that must prepare its server first. */
const Mocha = require(process.env.MOCHA);

const mocha = new Mocha({ ui: 'tdd', timeout: 600_000 });
for (const name of ['coupon', 'notes']) mocha.addFile(`${name}/api.test.js`);
mocha.run((failures) => process.exit(failures));
