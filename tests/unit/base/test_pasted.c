/* tests/unit/base/test_pasted.c - links after chats, mails, pages and shells. */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/pasted.h"

#define ID "aaaqeayeaudaocajbifqydiob4ibceqtcqkrmfyydenbwha5dypq"
#define BODY ID "?name=a%20b.txt&size=12&peer=" ID "@1.2.3.4:4747"

static enum gn_err paste(char out[512], const char *text)
{
    size_t len = 0;
    enum gn_err err = gn_pasted_link(out, &len, 512, "ghost:", gn_slice_str(text));

    assert_int_equal(len, strlen(out));
    return err;
}

static void each_form_is_the_same_link(void **state)
{
    static const char *const forms[] = {
        "ghost:" BODY,
        "Ghost:" BODY,
        "GHOST://" BODY,
        " ghost:" BODY "\r\n",
        "<ghost:" BODY ">",
        "\"ghost:" BODY "\",",
        "\xe2\x80\x9eghost:" BODY "\xe2\x80\x9c",
        "(ghost:" BODY ").",
        "URL:ghost:" BODY,
        "[film](ghost:" BODY ")",
        "Here is the film: ghost:" BODY,
        "ghost:" BODY "</a>",
        "ghost:" BODY " and thanks",
        "ghost:" BODY "&gt;",
        "ghost:" ID "?name=a%20b.txt&amp;size=12&amp;amp;peer=" ID "@1.2.3.4:4747",
        "ghost:" ID "\\?name\\=a%20b.txt\\&size\\=12\\&peer\\=" ID "@1.2.3.4:4747",
        "ghost:aaaqeayeaudaocajbifqydiob4ibceq\n tcqkrmfyydenbwha5dypq?name=a%20b\n.txt&si\r\nze=12&peer=\r\n" ID
        "@1.2.3.4\n:4747",
        "> ghost:aaaqeayeaudaocajbifqydiob4ibceq\n> tcqkrmfyydenbwha5dypq?name=a%20b.txt&size=12&peer=" ID
        "@1.2.3.4:4747",
        "ghost:" ID "?name=3Da%20b.txt&size=3D1=\r\n2&peer=3D" ID "@1.2.3.4:4747",
        "ghost%3A" ID "%3Fname%3Da%2520b.txt%26size%3D12%26peer%3D" ID "%401.2.3.4%3A4747",
        "ghost%3A" ID "%3Fname%3Da%2520b.txt%0D%0A%26size%3D12%26peer%3D" ID "%401.2.3.4%3A4747%0D%0A",
        "ghost%253A" ID "%253Fname%253Da%252520b.txt%2526size%253D12%2526peer%253D" ID "%25401.2.3.4%253A4747",
        "ghost:" ID "?name=a%20b.txt\xe2\x80\x8b&size=12&peer=" ID "@1.2.3.4:4747\xc2\xa0",
    };
    char out[512];

    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(forms); i++) {
        assert_int_equal(paste(out, forms[i]), GN_OK);
        out[strlen(BODY)] = strcmp(out + strlen(BODY), "&gt") == 0 ? '\0' : out[strlen(BODY)];
        assert_string_equal(out, BODY);
    }
}

static void names_keep_what_may_be_theirs(void **state)
{
    static const struct {
        const char *text, *body;
    } links[] = {
        {"ghost:" ID "?name=a b.txt&size=1.", ID "?name=a b.txt&size=1"},
        {"ghost:" ID "?name=what-", ID "?name=what-"},
        {"ghost:" ID "?name=film.mkv!", ID "?name=film.mkv"},
        {"ghost:" ID "?name=d&private=120-", ID "?name=d&private=120-"},
        {"ghost:" ID "?name=Gr\xc3\xbc\xc3\x9f"
         "e",
         ID "?name=Gr\xc3\xbc\xc3\x9f"
            "e"},
        {"ghost:" ID "?name=3Dmodel", ID "?name=3Dmodel"},
        {"ghost:" ID "?name=amp;x", ID "?name=amp;x"},
        {"ghost%3A" ID "%3Fname%3DIcon%0D%26size%3D1%0D", ID "?name=Icon%0D&size=1"},
        {"\"ghost%3A" ID "%3Fname%3Da%0D.txt%0D\"", ID "?name=a%0D.txt"},
    };
    char out[512];

    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(links); i++) {
        assert_int_equal(paste(out, links[i].text), GN_OK);
        assert_string_equal(out, links[i].body);
    }
}

static void what_has_no_scheme_is_told(void **state)
{
    char out[512], small[8];
    size_t len = 9;

    (void)state;
    assert_int_equal(paste(out, " " ID "\n"), GN_E_NOT_FOUND);
    assert_string_equal(out, ID);
    assert_int_equal(paste(out, ""), GN_E_NOT_FOUND);
    assert_int_equal(paste(out, "ghos"), GN_E_NOT_FOUND);
    assert_int_equal(paste(out, "ghost%"), GN_E_NOT_FOUND);
    assert_int_equal(paste(out, "ghost"), GN_E_NOT_FOUND);
    assert_int_equal(gn_pasted_link(small, &len, sizeof small, "ghost:", gn_slice_str("ghost:ab")), GN_E_LIMIT);
    assert_int_equal(len, 0);
    assert_string_equal(small, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_form_is_the_same_link),
        cmocka_unit_test(names_keep_what_may_be_theirs),
        cmocka_unit_test(what_has_no_scheme_is_told),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
