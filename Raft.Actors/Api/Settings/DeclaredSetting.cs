using System.Globalization;
using System.Reflection;
using System.Text;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Raft;

/// <summary>One setting: the path, type and range that follow from a property and its <see cref="SettingAttribute"/>.</summary>
internal sealed class DeclaredSetting
{
    private readonly Lazy<object?> _default;
    private readonly long _min;
    private readonly long _max;

    public DeclaredSetting(string section, string property, FieldInfo field, SettingAttribute declaration)
    {
        Path = $"{section}.{declaration.Key ?? KeyOf(property)}";
        Field = field;
        Declaration = declaration;
        Type = TypeOf(field.FieldType, declaration.IsSize);
        _min = declaration.IsPositive ? 1 : ParseBound(declaration.Min) ?? long.MinValue;
        _max = ParseBound(declaration.Max) ?? long.MaxValue;
        _default = new(() => Read(RaftSettings.DefaultConfig()));
    }

    /// <summary>The full HOCON path, such as <c>raft.snapshots.max-age</c>.</summary>
    public string Path { get; }

    public SettingType Type { get; }

    public FieldInfo Field { get; }

    public SettingAttribute Declaration { get; }

    /// <summary>The value in the reference.conf of Raft.Actors. Only that package's settings have one.</summary>
    public object? Default => _default.Value;

    /// <summary>The remedy for a value that is out of range.</summary>
    private string RangeRemedy => (Declaration.IsPositive, Declaration.Min, Declaration.Max) switch
    {
        (true, _, null) => "must be above zero",
        (true, _, var max) => $"must be above zero and at most {max}",
        (_, "0", null) => "must not be negative",
        (_, var min, null) => $"must be at least {min}",
        (_, null, var max) => $"must be at most {max}",
        var (_, min, max) => $"must be from {min} to {max}",
    };

    /// <summary>Reads the value from a root configuration that includes the defaults.</summary>
    /// <exception cref="RaftConfigurationException">The value is malformed.</exception>
    public object? Read(Config config) => RaftSettingsReader.ReadValue(config, Path, Type, Parse);

    /// <summary>Checks the value that a record has for this setting.</summary>
    /// <exception cref="RaftConfigurationException">The value is out of range.</exception>
    public void Validate(object record)
    {
        var value = Field.GetValue(record);
        if (value is Enum choice && !Enum.IsDefined(Field.FieldType, choice))
        {
            throw RaftSettings.Invalid(Path, choice, ChoiceRemedy());
        }

        if (NumberOf(value) is { } number && !IsInRange(number))
        {
            throw RaftSettings.Invalid(Path, value, RangeRemedy);
        }
    }

    private static string KeyOf(string property)
    {
        var key = new StringBuilder();
        foreach (var letter in property)
        {
            key.Append(char.IsUpper(letter) && key.Length > 0 ? "-" : string.Empty);
            key.Append(char.ToLowerInvariant(letter));
        }

        return key.ToString();
    }

    private static SettingType TypeOf(Type type, bool isSize) => type switch
    {
        _ when type == typeof(int) || type == typeof(long) => isSize ? SettingType.Size : SettingType.Integer,
        _ when type == typeof(TimeSpan) => SettingType.Duration,
        _ when type == typeof(bool) => SettingType.Boolean,
        _ when type.IsEnum => SettingType.Choice,

        // An optional number is a string, because the empty string stands for null.
        _ when type == typeof(string) || type == typeof(int?) => SettingType.Text,
        _ => throw new NotSupportedException($"A setting cannot have the type {type}."),
    };

    private static long? NumberOf(object? value) => value switch
    {
        TimeSpan duration => duration.Ticks,
        long number => number,
        int number => number,
        _ => null,
    };

    private bool IsInRange(long number) => number >= _min && number <= _max;

    private long? ParseBound(string? text)
    {
        if (text is null)
        {
            return null;
        }

        var bound = new HoconValue();
        bound.AppendValue(new HoconLiteral { Value = text });
        return NumberOf(Parse(bound));
    }

    private object? Parse(HoconValue value) => Type switch
    {
        SettingType.Duration => value.GetTimeSpan(allowInfinite: false),
        SettingType.Size => ToFieldType(value.GetByteSize() ?? 0),
        SettingType.Integer => ToFieldType(value.GetInt()),
        SettingType.Boolean => value.GetBoolean(),
        SettingType.Choice => ParseChoice(value.GetString()),
        _ when Field.FieldType == typeof(int?) => string.IsNullOrEmpty(value.GetString()) ? null : value.GetInt(),
        _ => value.GetString() ?? string.Empty,
    };

    private object ToFieldType(long number)
    {
        if (Field.FieldType == typeof(int) && number is < int.MinValue or > int.MaxValue)
        {
            throw RaftSettings.Invalid(Path, number, IsInRange(number) ? $"must not be above {int.MaxValue}" : RangeRemedy);
        }

        return Convert.ChangeType(number, Field.FieldType, CultureInfo.InvariantCulture);
    }

    // As everywhere in HOCON, on and off have synonyms.
    private object ParseChoice(string? text)
    {
        var word = text?.ToLowerInvariant() switch { "true" or "yes" => "on", "false" or "no" => "off", var other => other };
        var name = Array.Find(Enum.GetNames(Field.FieldType), candidate => KeyOf(candidate) == word);
        return name is null ? throw RaftSettings.Invalid(Path, text, ChoiceRemedy()) : Enum.Parse(Field.FieldType, name);
    }

    private string ChoiceRemedy()
    {
        var words = Array.ConvertAll(Enum.GetNames(Field.FieldType), KeyOf);
        return $"use {string.Join(", ", words[..^1])} or {words[^1]}";
    }
}
