using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;

namespace Raft.TestKit.Checking;

/// <summary>
/// Formats an object graph as a string, for comparison and display. Equal values produce the same string in every process and
/// culture, regardless of the order of dictionaries and sets.
/// </summary>
internal sealed class ValueFormatter
{
    private const int MaxDepth = 32;

    private readonly StringBuilder _text = new();
    private readonly HashSet<object> _ancestors = new(ReferenceEqualityComparer.Instance);

    /// <summary>Formats a value.</summary>
    public static string Format(object? value)
    {
        var writer = new ValueFormatter();
        writer.Write(value);
        return writer._text.ToString();
    }

    /// <summary>
    /// Formats each field of an object, including inherited ones, under its source-code name. Ignored fields are not
    /// traversed, because they may reference a large part of the application.
    /// </summary>
    public static IEnumerable<(string Name, string Text)> FormatFields(object value, IReadOnlyCollection<string> ignored) =>
        Fields(value.GetType())
            .Where(field => !ignored.Contains(NameOf(field)))
            .Select(field => (NameOf(field), Format(field.GetValue(value))));

    /// <summary>Formats bytes as a quoted string if they are printable UTF-8, and as hexadecimal otherwise.</summary>
    public static string Format(ReadOnlySpan<byte> bytes)
    {
        if (!bytes.IsEmpty && Utf8.IsValid(bytes) && Encoding.UTF8.GetString(bytes) is var text && !text.Any(char.IsControl))
        {
            return $"\"{text}\"";
        }

        return $"0x{Convert.ToHexString(bytes)}";
    }

    private static IEnumerable<FieldInfo> Fields(Type type)
    {
        const BindingFlags DeclaredInstanceFields =
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        var inherited = type.BaseType is { } parent && parent != typeof(object) ? Fields(parent) : [];
        return inherited.Concat(type.GetFields(DeclaredInstanceFields).Where(static field =>
            !typeof(Delegate).IsAssignableFrom(field.FieldType) && !field.FieldType.IsPointer));
    }

    // The compiler names a property's backing field "<Name>k__BackingField", and a captured parameter's field "<name>P".
    private static string NameOf(FieldInfo field) =>
        field.Name.StartsWith('<') ? field.Name[1..field.Name.IndexOf('>', StringComparison.Ordinal)] : field.Name;

    private void Write(object? value)
    {
        switch (value)
        {
            case null:
                _text.Append("null");
                break;
            case string text:
                _text.Append('"').Append(text).Append('"');
                break;
            case DateTime or DateTimeOffset:
                _text.Append(((IFormattable)value).ToString("O", CultureInfo.InvariantCulture));
                break;
            case IFormattable number:
                _text.Append(number.ToString(null, CultureInfo.InvariantCulture));
                break;
            case byte[] bytes:
                _text.Append(Format(bytes.AsSpan()));
                break;
            case ReadOnlyMemory<byte> bytes:
                _text.Append(Format(bytes.Span));
                break;
            case Memory<byte> bytes:
                _text.Append(Format(bytes.Span));
                break;
            default:
                WriteObject(value);
                break;
        }
    }

    private void WriteObject(object value)
    {
        if (!_ancestors.Add(value) || _ancestors.Count > MaxDepth)
        {
            _text.Append('…');
            return;
        }

        if (value is IEnumerable items)
        {
            WriteItems(items);
        }
        else if (IsFrameworkType(value.GetType()) && value is not ITuple && !IsPair(value.GetType()))
        {
            _text.Append(value);
        }
        else
        {
            WriteFields(value);
        }

        _ancestors.Remove(value);
    }

    private void WriteItems(IEnumerable items)
    {
        var texts = items.Cast<object?>().Select(item =>
        {
            var start = _text.Length;
            Write(item);
            var text = _text.ToString(start, _text.Length - start);
            _text.Length = start;
            return text;
        }).ToList();
        if (IsUnordered(items.GetType()))
        {
            texts.Sort(StringComparer.Ordinal);
        }

        _text.Append('[').AppendJoin(", ", texts).Append(']');
    }

    private void WriteFields(object value)
    {
        var type = value.GetType();
        if (IsPair(type))
        {
            Write(type.GetProperty("Key")!.GetValue(value));
            _text.Append(": ");
            Write(type.GetProperty("Value")!.GetValue(value));
            return;
        }

        if (!IsFrameworkType(type))
        {
            _text.Append(type.Name).Append(' ');
        }

        _text.Append('{');
        var separator = " ";
        foreach (var field in Fields(type))
        {
            _text.Append(separator).Append(NameOf(field)).Append(": ");
            Write(field.GetValue(value));
            separator = ", ";
        }

        _text.Append(" }");
    }

    private static bool IsPair(Type type) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>);

    private static bool IsUnordered(Type type) => type.GetInterfaces().Any(static interfaceType => interfaceType.IsGenericType
        && (interfaceType.GetGenericTypeDefinition() == typeof(IReadOnlyDictionary<,>)
            || interfaceType.GetGenericTypeDefinition() == typeof(IReadOnlySet<>)));

    /// <summary>
    /// Returns whether a type belongs to .NET or Akka. The private fields of such types (loggers, locks, connections) are not
    /// compared.
    /// </summary>
    private static bool IsFrameworkType(Type type) => type.Assembly.GetName().Name is { } name
        && (name.StartsWith("System", StringComparison.Ordinal)
            || name.StartsWith("Microsoft.", StringComparison.Ordinal)
            || name.StartsWith("Akka", StringComparison.Ordinal));
}
