//! A member that returns after a kill gives no answer that the council wouldn't give, and reports no false error.

use jurat_tests::{Council, Federation, until_true};

use super::{operate, refused, taken};

#[test]
fn a_member_that_missed_a_registration_asks_for_another_try() {
    let council = Council::start();
    let [founder, lab] = [Federation::founder(&council, 1), Federation::named(&council, "fed:lab")];
    // The kill comes before the log is stored, so the next start executes this operation again.
    taken(&operate(council.http(3), &Federation::named(&council, "fed:press").registration()));
    council.kill(3);
    taken(&operate(council.http(0), &lab.registration()));

    (0..3).for_each(|member| council.pause(member));
    council.run(3);
    council.until_answers(3);
    let trust = lab.trusts(2, &founder);
    let answer = operate(council.http(3), &trust);
    refused(&answer, 503, "may lack the council's latest decisions");
    assert_eq!(answer.header("retry-after"), Some("1"));

    (0..3).for_each(|member| council.resume(member));
    until_true("a receipt", || {
        let answer = operate(council.http(3), &trust);
        assert!([200, 503].contains(&answer.status), "{}", answer.text());
        answer.status == 200
    });
    until_true("a refusal", || {
        operate(council.http(3), &founder.signed(9, jurat_trust::Act::Dissolve, &[])).status == 422
    });
    assert!(!council.log(3).contains("ERROR"), "{}", council.log(3));
}
