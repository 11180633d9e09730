using System.Globalization;
using System.Reflection;
using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Raft.Backups;
using Raft.Host.Settings;
using Raft.Hosting;
using Raft.Persistence.Client;
using Raft.Tests.Architecture;

namespace Raft.Tests.Hosting;

/// <summary>Tests every property that has a <see cref="SettingAttribute"/>, through HOCON and .NET configuration.</summary>
public sealed class DeclaredSettingsTests
{
    // These values leave room to change any one setting without breaking a rule that involves another.
    private static readonly Config Baseline = ConfigurationFactory.ParseString("""
        raft { server-id = n1, election-timeout = 2s, backup.url = backups }
        host.http-addresses.n1 = "http://n1:8080"
        """)
        .WithFallback(NodeConfiguration.Defaults())
        .WithFallback(EntitySettings.Reference)
        .WithFallback(HostingDefaults.Config)
        .WithFallback(RaftSettings.DefaultConfig());

    private static readonly Dictionary<Type, Func<Config, object>> Readers = new()
    {
        [typeof(RaftSettings)] = RaftSettings.Create,
        [typeof(RaftStorageSettings)] = RaftStorageSettings.Create,
        [typeof(BackupSettings)] = BackupSettings.ReadValues,
        [typeof(EntitySettings)] = static config => new EntitySettings(config, "entities"),
        [typeof(HostSettings)] = HostSettings.Create,
    };

    private static readonly DeclaredSetting[] All = [.. SettingsBinder.SettingsOf(Readers.Keys)];

    public static TheoryData<string> Sources => ["HOCON", "IConfiguration"];

    [Fact]
    public void Every_declared_setting_is_tested()
    {
        var declared = LayerTests.Libraries.Append("Raft.Host")
            .SelectMany(static library => Assembly.Load(library).GetTypes())
            .SelectMany(static type => type.GetProperties(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic))
            .Where(static property => property.IsDefined(typeof(SettingAttribute)));

        Assert.Equal(declared.Count(), All.DistinctBy(static setting => setting.Path).Count());
    }

    [Theory]
    [MemberData(nameof(Sources))]
    public void Every_key_changes_its_property(string source) => Assert.All(All, setting =>
    {
        var (text, expected) = OtherValue(setting, ValueOf(setting, Baseline));

        Assert.Equal(expected, Read(source, setting, text));
    });

    [Theory]
    [MemberData(nameof(Sources))]
    public void Every_malformed_value_is_refused_with_key_value_and_remedy(string source) => Assert.All(
        All.Where(static setting => setting.Field.FieldType != typeof(string)),
        setting => Assert.StartsWith("use ", RemedyFor(source, setting, "plenty"), StringComparison.Ordinal));

    [Theory]
    [MemberData(nameof(Sources))]
    public void Every_value_beyond_a_bound_is_refused_with_key_value_and_remedy(string source)
    {
        var bounds = All.SelectMany(BoundsOf).ToList();

        Assert.InRange(bounds.Count, 70, 1000);
        Assert.All(bounds, bound =>
        {
            var remedy = RemedyFor(source, bound.Setting, Format(bound.Setting, bound.Invalid));

            // A negative duration or size may already be refused as malformed.
            Assert.Matches(bound.Invalid < 0 ? "^(must not be negative|must be from 0|use a )" : $"^must .*{bound.Name}", remedy);

            // The bound itself is in range, although it may conflict with another setting.
            var conflict = Record.Exception(() => Read(source, bound.Setting, Format(bound.Setting, bound.Valid)));
            Assert.DoesNotContain(remedy, conflict?.Message ?? string.Empty, StringComparison.Ordinal);
        });
    }

    /// <summary>Returns each bound's name in errors, and the last valid and first invalid value. Durations are in ms.</summary>
    private static IEnumerable<(DeclaredSetting Setting, string Name, long Valid, long Invalid)> BoundsOf(DeclaredSetting setting)
    {
        if (setting.Declaration.IsPositive)
        {
            yield return (setting, "above zero", 1, 0);
        }

        if (setting.Declaration.Min is { } min)
        {
            yield return (setting, min, Parse(min), Parse(min) - 1);
        }

        if (setting.Declaration.Max is { } max)
        {
            yield return (setting, max, Parse(max), Parse(max) + 1);
        }

        long Parse(string text)
        {
            var value = ConfigurationFactory.ParseString($"bound = {text}").GetValue("bound");
            return setting.Type == SettingType.Duration
                ? (long)value.GetTimeSpan().TotalMilliseconds
                : value.GetByteSize()!.Value;
        }
    }

    private static (string Text, object Value) OtherValue(DeclaredSetting setting, object? value) => value switch
    {
        null => ("7", 7),
        0L when setting.Path == "raft.snapshots.max-transfer-rate" => ("1MiB", 1L << 20),
        int number => (Format(setting, number + 1), number + 1),
        long number => (Format(setting, number + 1), number + 1),
        TimeSpan span => (Format(setting, (long)span.TotalMilliseconds + 1), span + TimeSpan.FromMilliseconds(1)),
        bool flag => (flag ? "false" : "true", !flag),
        Enum choice when Enum.GetValues(choice.GetType()).Cast<Enum>().First(one => !one.Equals(choice)) is var other =>
            (other.ToString().ToLowerInvariant(), other),
        _ => ("other", "other"),
    };

    private static string Format(DeclaredSetting setting, long number) =>
        number.ToString(CultureInfo.InvariantCulture) + (setting.Type == SettingType.Duration ? "ms" : string.Empty);

    /// <summary>Asserts that a value is refused with its key, in either spelling, and the value; returns the remedy.</summary>
    private static string RemedyFor(string source, DeclaredSetting setting, string text)
    {
        var parts = Assert.Throws<RaftConfigurationException>(() => Read(source, setting, text)).Message.Split('\'', 3);

        Assert.Equal($"{KeyOf(setting.Path)} = ", KeyOf(parts[0]), ignoreCase: true);
        Assert.Equal(text, parts[1].Replace(" ", string.Empty, StringComparison.Ordinal));
        return parts[2][": ".Length..];
    }

    private static object? Read(string source, DeclaredSetting setting, string text)
    {
        if (source == "HOCON")
        {
            return ValueOf(setting, ConfigurationFactory.ParseString($"{setting.Path} = \"{text}\"").WithFallback(Baseline));
        }

        var root = new ConfigurationBuilder().AddInMemoryCollection([new(KeyOf(setting.Path), text)]).Build();
        var config = root.GetSection("Host").Exists()
            ? HostConfiguration.Apply(Baseline, root)
            : SettingFormsTests.ReaderOf(root).Read().WithFallback(Baseline);
        return ValueOf(setting, config);
    }

    private static object? ValueOf(DeclaredSetting setting, Config config)
    {
        var record = Readers.Single(reader => SettingsBinder.SettingsOf(reader.Key).Contains(setting)).Value(config);
        var subsection = record.GetType().GetProperties().SingleOrDefault(one => one.PropertyType == setting.Field.DeclaringType);
        return setting.Field.GetValue(subsection?.GetValue(record) ?? record);
    }

    private static string KeyOf(string path) => path.Replace("-", "", StringComparison.Ordinal).Replace('.', ':');
}
