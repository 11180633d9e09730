using System.Globalization;

namespace Raft.Simulation.Scripting;

/// <summary>A non-empty line of a scenario file, split into tokens.</summary>
internal sealed record ScenarioLine(string File, int Number, string Text)
{
    private static readonly char[] Whitespace = [' ', '\t'];

    public IReadOnlyList<string> Tokens { get; } = Text.Split(Whitespace, StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Parses the lines of a file, dropping comments (from # to the end of the line) and empty lines.</summary>
    public static IReadOnlyList<ScenarioLine> Read(string file, string text) =>
    [
        .. text.Split('\n')
            .Select((line, index) => new ScenarioLine(file, index + 1, line.Split('#')[0].Trim()))
            .Where(static line => line.Text.Length > 0),
    ];

    public ScenarioException Error(string description) => new($"{File}:{Number}: {Text}: {description}");
}

/// <summary>A cursor over the tokens of a line, which commands and conditions consume in order.</summary>
internal sealed class ScenarioTokens(ScenarioLine line, int next)
{
    private int _next = next;

    public ScenarioLine Line => line;

    public bool IsAtEnd => _next >= line.Tokens.Count;

    /// <summary>Returns the next token without consuming it, or null at the end of the line.</summary>
    public string? Peek() => IsAtEnd ? null : line.Tokens[_next];

    public string Take(string description) => IsAtEnd ? throw line.Error($"{description} is missing") : line.Tokens[_next++];

    /// <summary>Consumes the next token if it equals the given word.</summary>
    public bool TakeIf(string word)
    {
        if (Peek() != word)
        {
            return false;
        }

        _next++;
        return true;
    }

    public void Expect(string word)
    {
        if (!TakeIf(word))
        {
            throw line.Error($"'{word}' is missing{(Peek() is { } other ? $" before '{other}'" : string.Empty)}");
        }
    }

    public IReadOnlyList<string> TakeRemaining()
    {
        var remaining = line.Tokens.Skip(_next).ToArray();
        _next = line.Tokens.Count;
        return remaining;
    }

    public long TakeNumber(string description) => ToNumber(Take(description), description);

    public long[] TakeNumbers(string description) => [.. TakeRemaining().Select(word => ToNumber(word, description))];

    /// <summary>Consumes a server number.</summary>
    public int TakeServer() => (int)TakeNumber("a server's number");

    /// <summary>Consumes a duration, such as <c>200ms</c> or <c>5s</c>.</summary>
    public TimeSpan TakeTime()
    {
        var word = Take("a time");
        var isMilliseconds = word.EndsWith("ms", StringComparison.Ordinal);
        return word.EndsWith('s')
            && double.TryParse(
                word.AsSpan(0, word.Length - (isMilliseconds ? 2 : 1)), CultureInfo.InvariantCulture, out var number)
            ? TimeSpan.FromSeconds(isMilliseconds ? number / 1000 : number)
            : throw line.Error($"'{word}' is no time: write 200ms or 5s");
    }

    /// <summary>Consumes a clock step, such as <c>+1h</c> or <c>-30s</c>.</summary>
    public TimeSpan TakeStep()
    {
        var word = Take("a clock step");
        var unit = word[^1] switch { 'h' => 3600, 'm' => 60, 's' => 1, _ => 0 };
        return unit > 0
            && word[0] is '+' or '-'
            && double.TryParse(word.AsSpan(0, word.Length - 1), CultureInfo.InvariantCulture, out var number)
            ? TimeSpan.FromSeconds(number * unit)
            : throw line.Error($"'{word}' is not a clock step: write +1h, -10m or +30s");
    }

    public void ExpectEnd()
    {
        if (Peek() is { } word)
        {
            throw line.Error($"'{word}' is not understood here");
        }
    }

    public long ToNumber(string word, string description) =>
        long.TryParse(word, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw line.Error($"{description} is missing: '{word}' is no number");
}

/// <summary>
/// The exception thrown when a scenario fails or cannot be parsed. The message gives the file, the line and the reason.
/// </summary>
internal sealed class ScenarioException(string message) : Exception(message);
