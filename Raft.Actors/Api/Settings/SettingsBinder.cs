using System.Collections.Concurrent;
using System.Reflection;
using Akka.Configuration;

namespace Raft;

/// <summary>
/// Reads and validates the properties of a record that have a <see cref="SettingAttribute"/>. A property whose type has a
/// <see cref="SettingsSectionAttribute"/> is a subsection, whose settings are read and validated with it.
/// </summary>
/// <remarks>
/// .NET's configuration binder cannot replace this class, because it parses neither <c>5s</c> nor <c>64KiB</c>. The binder here
/// accesses the properties' backing fields: the runtime compiles a stub for each accessor that reflection calls repeatedly, which
/// would delay startup.
/// </remarks>
internal static class SettingsBinder
{
    private static readonly ConcurrentDictionary<Type, Members> Cache = new();

    /// <summary>Sets a new record's own settings to the defaults in the reference.conf of Raft.Actors.</summary>
    public static void SetDefaults(object record)
    {
        foreach (var setting in MembersOf(record.GetType()).Settings)
        {
            setting.Field.SetValue(record, setting.Default);
        }
    }

    /// <summary>Reads the settings into a new record, which nothing else may refer to yet, and checks their ranges.</summary>
    /// <param name="record">The record, which is returned.</param>
    /// <param name="config">A root configuration that includes the defaults.</param>
    /// <exception cref="RaftConfigurationException">A value is malformed or out of range.</exception>
    public static T Bind<T>(T record, Config config)
        where T : class
    {
        Visit(record, (owner, setting) => setting.Field.SetValue(owner, setting.Read(config)));
        Validate(record);
        return record;
    }

    /// <summary>Checks the range of each setting. Rules that involve several settings are left to the record.</summary>
    /// <exception cref="RaftConfigurationException">A value is out of range.</exception>
    public static void Validate(object record) => Visit(record, static (owner, setting) => setting.Validate(owner));

    /// <summary>Returns the settings that some record types declare, including those of their subsections.</summary>
    public static IEnumerable<DeclaredSetting> SettingsOf(params IEnumerable<Type> records) =>
        from members in records.Select(MembersOf)
        from setting in members.Settings.Concat(SettingsOf(members.Subsections.Select(static subsection => subsection.FieldType)))
        select setting;

    private static void Visit(object record, Action<object, DeclaredSetting> action)
    {
        var members = MembersOf(record.GetType());
        foreach (var setting in members.Settings)
        {
            action(record, setting);
        }

        foreach (var subsection in members.Subsections)
        {
            Visit(subsection.GetValue(record)!, action);
        }
    }

    private static Members MembersOf(Type record) => Cache.GetOrAdd(record, FindMembers);

    private static Members FindMembers(Type record)
    {
        var section = record.GetCustomAttribute<SettingsSectionAttribute>()!.Path;
        var members = new Members([], []);
        foreach (var property in record.GetProperties(BindingFlags.Instance | BindingFlags.Public))
        {
            if (property.GetCustomAttribute<SettingAttribute>() is { } declaration)
            {
                members.Settings.Add(new DeclaredSetting(section, property.Name, FieldOf(property), declaration));
            }
            else if (property.PropertyType.IsDefined(typeof(SettingsSectionAttribute)))
            {
                members.Subsections.Add(FieldOf(property));
            }
        }

        return members;
    }

    private static FieldInfo FieldOf(PropertyInfo property) =>
        property.DeclaringType!.GetField($"<{property.Name}>k__BackingField", BindingFlags.Instance | BindingFlags.NonPublic)
        ?? throw new InvalidOperationException($"{property.DeclaringType}.{property.Name} must be an auto-property.");

    private sealed record Members(List<DeclaredSetting> Settings, List<FieldInfo> Subsections);
}
