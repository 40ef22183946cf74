// search.js - adapts the search of Material 8 to questions and to the names of options. Material 9 ignores these settings.
{
    const element = document.getElementById("__config");
    const config = JSON.parse(element.textContent);
    config.translations["search.config.pipeline"] = "trimmer, stopWordFilter, stemmer";
    element.textContent = JSON.stringify(config);

    const filler = /^(a|an|and|are|can|do|does|for|from|how|i|in|is|it|my|of|on|the|to|use|what|where|which|why|with)$/;

    window.__search = {
        transform(query) {
            // Punctuation is dropped or escaped, because "--wait" and "ghost:" are syntax errors in a query.
            const words = (query.toLowerCase().match(/\w+(?:[-./]\w+)*/g) ?? [])
                .filter(word => !filler.test(word))
                .map(word => word.replaceAll("-", "\\-"));
            // The weighted words decide the order. The theme highlights the plain words, and treats the last as a prefix.
            return [...words.map(word => `${word}^20`), ...words].join(" ");
        },
    };
}
