namespace Raft.Commands.Settings;

/// <summary>
/// Validates HOCON syntax and reports the line of the first error. Akka's parser reports no errors: it silently drops what it
/// cannot parse, and loops forever on an unclosed list. Valid HOCON that Akka's parser would misinterpret is rejected too,
/// with a suggested alternative.
/// </summary>
internal sealed class HoconSyntaxCheck
{
    private const int MaxDepth = 100;

    private readonly string _text;
    private readonly string _file;

    // The path of the setting that is being parsed, outermost name first.
    private readonly List<string> _names = [];
    private int _position;
    private int _line = 1;
    private int _depth;

    private HoconSyntaxCheck(string text, string file)
    {
        _text = text;
        _file = file;
    }

    private bool IsAtEnd => _position >= _text.Length;

    private char Next => _text[_position];

    /// <summary>Validates the contents of a configuration file.</summary>
    /// <exception cref="RaftConfigurationException">
    /// The text is not valid HOCON; the message gives the file, the line and the problem.
    /// </exception>
    public static void Require(string text, string file)
    {
        var check = new HoconSyntaxCheck(text, file);
        if (text.Contains('\0'))
        {
            throw check.SyntaxError(1, "it has NUL characters, as UTF-16 without a byte order mark does; save it as UTF-8");
        }

        check.SkipSpace();
        if (!check.IsAtEnd && check.Next == '{')
        {
            check.ParseValue("the file");
            check.SkipSpace();
            if (!check.IsAtEnd)
            {
                throw check.SyntaxError(check._line, $"unexpected '{check.Next}' after the closing brace");
            }
        }
        else
        {
            check.ParseMembers(openingLine: 0);
        }
    }

    /// <summary>
    /// Parses an object's members up to its closing brace, or up to the end of the file for a root object without braces.
    /// </summary>
    private void ParseMembers(int openingLine)
    {
        while (true)
        {
            SkipSpace(',');
            if (IsAtEnd)
            {
                if (openingLine > 0)
                {
                    throw SyntaxError(openingLine, "this '{' is never closed");
                }

                return;
            }

            if (Next == '}' && openingLine > 0)
            {
                _position++;
                return;
            }

            if (Next is '}' or ']')
            {
                throw SyntaxError(_line, $"this '{Next}' has no matching opening bracket");
            }

            ParseMember();
        }
    }

    private void ParseMember()
    {
        var line = _line;
        var start = _position;
        while (!IsAtEnd && !IsSeparator() && Next is not ('\n' or '}' or ']' or '[' or ',') && !IsComment())
        {
            if (Next == '"')
            {
                ParseQuotedString();
            }
            else
            {
                _position++;
            }
        }

        var name = _text[start.._position].Trim();
        if (name.StartsWith("include ", StringComparison.Ordinal))
        {
            return;
        }

        SkipSpace();
        if (name.Length == 0 || IsAtEnd || !IsSeparator())
        {
            var excerpt = Excerpt(name.Length == 0 ? _text[start..] : name);
            throw SyntaxError(line, $"'{excerpt}' is not a setting; write name = value, or name {{ … }}");
        }

        var isSection = Next == '{';
        if (!isSection)
        {
            if (Next == '+')
            {
                throw SyntaxError(line, $"Akka.NET ignores '+='; write {Excerpt(name)} = followed by the whole list");
            }

            _position++;
            SkipSpace();
            if (IsAtEnd || Next is '}' or ']' or ',')
            {
                throw SyntaxError(line, $"'{Excerpt(name)}' has no value");
            }
        }

        _names.Add(name);
        ParseValue(name);
        _names.RemoveAt(_names.Count - 1);
        if (isSection && !IsAtEnd && Next == ',')
        {
            throw SyntaxError(_line, $"Akka.NET does not accept a comma here; remove it, or write {Excerpt(name)} = {{ … }}");
        }
    }

    /// <summary>Parses a value, which may be a concatenation of several parts on one line.</summary>
    private void ParseValue(string name)
    {
        while (!IsAtEnd && Next is not ('\n' or ',' or '}' or ']') && !IsComment())
        {
            switch (Next)
            {
                case '{':
                    ParseNested(name, static (check, line) => check.ParseMembers(line));
                    break;
                case '[':
                    ParseNested(name, static (check, line) => check.ParseElements(line));
                    break;
                case '"':
                    ParseQuotedString();
                    break;
                case '$' when _position + 1 < _text.Length && _text[_position + 1] == '{':
                    ParseSubstitution();
                    break;
                default:
                    _position++;
                    break;
            }
        }
    }

    private void ParseNested(string name, Action<HoconSyntaxCheck, int> parseContents)
    {
        if (++_depth > MaxDepth)
        {
            throw SyntaxError(_line, $"'{Excerpt(name)}' is nested more than {MaxDepth} deep");
        }

        _position++;
        parseContents(this, _line);
        _depth--;
    }

    private void ParseElements(int openingLine)
    {
        while (true)
        {
            SkipSpace(',');
            if (IsAtEnd || Next == '}')
            {
                throw SyntaxError(openingLine, "this '[' is never closed");
            }

            if (Next == ']')
            {
                _position++;
                return;
            }

            ParseValue("a list");
        }
    }

    private void ParseSubstitution()
    {
        var end = _text.IndexOfAny(['}', '\n'], _position);
        if (end < 0 || _text[end] == '\n')
        {
            throw SyntaxError(_line, "this '${' is never closed");
        }

        var path = _text[(_position + 2)..end].Trim();
        if (path.StartsWith('?'))
        {
            throw SyntaxError(
                _line, $"Akka.NET clears a setting that contains '${{{path}}}'; write the value itself, or remove the line");
        }

        // A self-reference is allowed when it extends an object.
        var isExtended = _text.AsSpan(end + 1).TrimStart(' ') is ['{', ..]
            || _text.AsSpan(0, _position).TrimEnd(' ') is [.., '}'];
        if (!isExtended && path == string.Join('.', _names))
        {
            throw SyntaxError(_line, $"'{Excerpt(path)}' refers to itself, which Akka.NET cannot read; write the whole value");
        }

        _position = end + 1;
    }

    private void ParseQuotedString()
    {
        var line = _line;
        if (_text.AsSpan(_position).StartsWith("\"\"\""))
        {
            var end = _text.IndexOf("\"\"\"", _position + 3, StringComparison.Ordinal);
            end = end >= 0 ? end : throw SyntaxError(line, "these three quotes are never closed");
            _line += _text.AsSpan(_position, end - _position).Count('\n');
            _position = end + 3;
            return;
        }

        for (_position++; !IsAtEnd && Next is not ('"' or '\n'); _position++)
        {
            // An escaped quote does not end the string.
            _position += Next == '\\' ? 1 : 0;
        }

        if (IsAtEnd || Next == '\n')
        {
            throw SyntaxError(line, "a quote is not closed on its line");
        }

        _position++;
    }

    private void SkipSpace(char separator = ' ')
    {
        while (!IsAtEnd && (char.IsWhiteSpace(Next) || Next == separator || Next == '\uFEFF' || IsComment()))
        {
            if (IsComment())
            {
                var end = _text.IndexOf('\n', _position);
                _position = end < 0 ? _text.Length : end;
                continue;
            }

            _line += Next == '\n' ? 1 : 0;
            _position++;
        }
    }

    private bool IsComment() => Next == '#' || (Next == '/' && _position + 1 < _text.Length && _text[_position + 1] == '/');

    private bool IsSeparator() =>
        Next is '=' or ':' or '{' || (Next == '+' && _position + 1 < _text.Length && _text[_position + 1] == '=');

    private static string Excerpt(string text)
    {
        var line = text.Split('\n', 2)[0].Trim();
        return line.Length <= 40 ? line : line[..40] + "…";
    }

    private RaftConfigurationException SyntaxError(int line, string problem) =>
        new($"the configuration file '{_file}' is not valid HOCON: line {line}: {problem}");
}
